-- Which site needs me? For the table of `sink = "postgres"`, with `shared_backend` and `health` in each [site].
--
--   psql -f sites.sql DATABASE          once, after the first upload
--   SELECT * FROM covey_sites WHERE state <> 'ok';
--
-- Replace `readings` if the table has another name. Delete the rows of '(health)' of a site that is given up.

CREATE INDEX IF NOT EXISTS covey_health ON readings (site, gateway, metric, t) WHERE device = '(health)';

-- The last report of each gateway. It skips through the index, so years of reports cost nothing.
CREATE OR REPLACE VIEW covey_gateways AS
WITH RECURSIVE gateways AS (
    (SELECT site, gateway FROM readings WHERE device = '(health)' AND site IS NOT NULL ORDER BY site, gateway LIMIT 1)
    UNION ALL
    SELECT following.* FROM gateways, LATERAL (
        SELECT site, gateway FROM readings
        WHERE device = '(health)' AND (site, gateway) > (gateways.site, gateways.gateway) ORDER BY site, gateway LIMIT 1
    ) following
)
SELECT site, gateway, max(t) AS reported,
    coalesce(to_timestamp(max(value) FILTER (WHERE name = 'due')), max(t) + interval '3 hours') < now() AS is_silent,
    max(value) FILTER (WHERE name = 'state') AS state,
    max(text) FILTER (WHERE name = 'conditions') AS conditions,
    max(value) FILTER (WHERE name = 'alarms') AS alarms,
    max(value) FILTER (WHERE name = 'backlog') AS backlog,
    max(value) FILTER (WHERE name = 'boards') AS boards,
    max(value) FILTER (WHERE name = 'boards_alive') AS boards_alive,
    max(value) FILTER (WHERE name = 'card_faults') AS card_faults,
    max(text) FILTER (WHERE name = 'version') AS version
FROM gateways,
    unnest(ARRAY['due', 'state', 'conditions', 'alarms', 'backlog', 'boards', 'boards_alive', 'card_faults', 'version']) name,
    LATERAL (
        SELECT t, value, text FROM readings
        WHERE device = '(health)' AND site = gateways.site AND gateway = gateways.gateway AND metric = name ORDER BY t DESC LIMIT 1
    ) newest
GROUP BY site, gateway;

-- One row for each site. The others report a dead gateway, so its own last report does not count.
CREATE OR REPLACE VIEW covey_sites AS
SELECT site,
    CASE max(state) FILTER (WHERE NOT is_silent)
        WHEN 0 THEN CASE WHEN max(alarms) FILTER (WHERE NOT is_silent) > 0 THEN 'alarm' ELSE 'ok' END
        WHEN 1 THEN 'degraded'
        WHEN 2 THEN 'failed'
        ELSE 'silent'
    END AS state,
    string_agg(gateway || ': ' || conditions, '; ' ORDER BY gateway) FILTER (WHERE NOT is_silent AND conditions <> '') AS conditions,
    max(reported) AS reported,
    max(alarms) FILTER (WHERE NOT is_silent) AS alarms,
    sum(backlog) FILTER (WHERE NOT is_silent) AS backlog,
    max(boards_alive) FILTER (WHERE NOT is_silent) AS boards_alive,
    max(boards) FILTER (WHERE NOT is_silent) AS boards,
    sum(card_faults) FILTER (WHERE NOT is_silent) AS card_faults,
    string_agg(DISTINCT version, ', ') FILTER (WHERE NOT is_silent) AS versions
FROM covey_gateways
GROUP BY site;
