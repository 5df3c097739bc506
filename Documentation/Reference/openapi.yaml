openapi: 3.1.0
info:
  title: Covey
  version: '1'
  description: >-
    Times are Unix milliseconds. Objects may have more members, and get new ones. With application/x-ndjson the schema is that of one line;
    other lines are empty, or have note, dropped or error. A plus in a query is a plus.
tags:
  - { name: read, description: Needs the read or the control token. }
  - { name: control, description: Needs the control token. }
  - { name: socket, description: Only on the Unix socket. }
security: [{ token: [] }]
paths:
  /v1/status:
    get:
      tags: [read]
      summary: Everything that covey status shows
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Status' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/devices:
    get:
      tags: [read]
      summary: The devices of this gateway
      parameters:
        - { name: gateway, in: query, schema: { type: string }, description: 'The name of a live gateway that is to answer in place of this one' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Device' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/messages:
    get:
      tags: [read]
      summary: The last raw messages of a device, without credentials, and what became of each
      description: For a minute after each request, the gateway keeps 32 messages of up to 16 KiB with their readings.
      parameters:
        - { name: device, in: query, required: true, schema: { type: string }, example: tank, description: 'A device, or (unrouted)' }
        - { name: after, in: query, schema: { type: integer, minimum: 0 }, example: 0, description: Only messages with a higher number }
        - { name: gateway, in: query, schema: { type: string }, description: 'The name of a live gateway that is to answer in place of this one' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Message' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/uploads:
    get:
      tags: [read]
      summary: The uploads
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Upload' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/peers:
    get:
      tags: [read]
      summary: The other gateways
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Peer' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/ring:
    get:
      tags: [read]
      summary: Segments and logs of the ring
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Ring' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/version:
    get:
      tags: [read]
      summary: The version of the program
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Version' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/latest:
    get:
      tags: [read]
      summary: The newest reading of each series
      parameters:
        - { name: glob, in: query, schema: { type: string, minLength: 1, maxLength: 300 }, example: tank, description: 'Pattern for DEVICE/METRIC or DEVICE; may be repeated' }
        - { name: history, in: query, schema: { type: integer, minimum: 0, maximum: 24 }, example: 3, description: 'The last values' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Reading' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/query:
    get:
      tags: [read]
      summary: Stored readings of the cluster, oldest first
      parameters:
        - { name: glob, in: query, schema: { type: string, minLength: 1, maxLength: 300 }, example: tank, description: 'Pattern for DEVICE/METRIC or DEVICE; may be repeated' }
        - { name: since, in: query, schema: { type: integer }, example: 0 }
        - { name: until, in: query, schema: { type: integer }, example: 9000000000000, description: 'Excluded' }
        - { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 100000000 }, example: 10, description: 'Only the newest' }
        - { name: gateway, in: query, schema: { type: string }, example: north, description: 'Name, or start of a node id' }
        - { name: every, in: query, schema: { type: string }, description: 'Windows of this length, such as 5min or 1month, in place of readings; not with limit' }
        - { name: aggregate, in: query, schema: { type: string, default: 'mean,min,max,count' }, description: 'With every: auto, or some of average, lowest, highest, increase, starts, known, time_on, time_above, time_below, count, min, max, mean, first and last. Without it, rows also have average, known and those that fit their kind' }
        - { name: above, in: query, schema: { type: number }, description: 'With every: the limit of time_above' }
        - { name: below, in: query, schema: { type: number }, description: 'With every: the limit of time_below' }
        - { name: time_zone, in: query, schema: { type: string }, description: 'With every: the zone of whole days, such as Europe/Berlin' }
      responses:
        '200': { description: Success, content: { application/x-ndjson: { schema: { anyOf: [{ $ref: '#/components/schemas/Reading' }, { $ref: '#/components/schemas/Window' }] } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/series:
    get:
      tags: [read]
      summary: Series in equal steps of time; repeat device and metric for up to 32
      parameters:
        - { name: device, in: query, required: true, schema: { type: string }, example: tank }
        - { name: metric, in: query, required: true, schema: { type: string }, example: level }
        - { name: since, in: query, required: true, schema: { type: integer, minimum: 0, maximum: 9007199254740992 }, example: 0 }
        - { name: until, in: query, required: true, schema: { type: integer, minimum: 1, maximum: 9007199254740992 }, example: 9000000000000, description: 'Excluded, and after since' }
        - { name: points, in: query, schema: { type: integer, minimum: 1, maximum: 2000 }, example: 300, description: 'The number of steps' }
        - { name: aggregate, in: query, schema: { type: string }, description: 'As for /v1/query' }
        - { name: gateway, in: query, schema: { type: string }, example: north, description: 'Name, or start of a node id' }
      responses:
        '200': { description: Success, content: { application/x-ndjson: { schema: { $ref: '#/components/schemas/Step' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/catalogue:
    get:
      tags: [read]
      summary: What each series with a newest value means
      parameters:
        - { name: glob, in: query, schema: { type: string, minLength: 1, maxLength: 300 }, example: tank, description: 'Pattern for DEVICE/METRIC or DEVICE; may be repeated' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Meaning' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/retired:
    get:
      tags: [read]
      summary: The retired devices
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Retirement' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/retired/{device}:
    parameters:
      - { name: device, in: path, required: true, schema: { type: string, minLength: 1, maxLength: 128 }, example: probe, description: 'Its id, or its name on the page' }
    put:
      tags: [control]
      summary: Retire a device on all gateways. The answer is 409 while a relay depends on it
      parameters:
        - { name: successor, in: query, schema: { type: string }, description: 'The device that continues its history' }
        - { name: t, in: query, schema: { type: integer, minimum: 0 }, description: 'When it happened; not in the future' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Retirement' } } } }
        default: { $ref: '#/components/responses/Error' }
    delete:
      tags: [control]
      summary: Put a retired device into service again
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/tail:
    get:
      tags: [read]
      summary: Readings as they become durable
      parameters:
        - { name: glob, in: query, schema: { type: string, minLength: 1, maxLength: 300 }, example: tank, description: 'Pattern for DEVICE/METRIC or DEVICE; may be repeated' }
      responses:
        '200': { description: Success, content: { application/x-ndjson: { schema: { $ref: '#/components/schemas/Reading' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/events:
    get:
      tags: [read]
      summary: Live updates; see Web.md
      parameters:
        - { name: latest, in: query, schema: { type: string }, example: '', description: 'Include changed values. With the value changes, the status comes only if it has news' }
        - { name: Last-Event-ID, in: header, schema: { type: string } }
      responses:
        '200': { description: Success, content: { text/event-stream: { schema: { type: string } } } }
        default: { $ref: '#/components/responses/Error' }
  /healthz:
    get:
      tags: [read]
      summary: Health
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Health' } } } }
        '503': { description: Failed, content: { application/json: { schema: { $ref: '#/components/schemas/Health' } } } }
        default: { $ref: '#/components/responses/Error' }
  /readyz:
    get:
      tags: [read]
      summary: Health
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Health' } } } }
        '503': { description: Failed, content: { application/json: { schema: { $ref: '#/components/schemas/Health' } } } }
        default: { $ref: '#/components/responses/Error' }
  /metrics:
    get:
      tags: [read]
      summary: Metrics for Prometheus
      responses:
        '200': { description: Success, content: { text/plain: { schema: { type: string } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/state:
    get:
      tags: [read]
      summary: The buckets of shared state
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Bucket' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/state/{bucket}/{key}:
    parameters:
      - { name: bucket, in: path, required: true, schema: { type: string }, example: setpoints }
      - { name: key, in: path, required: true, schema: { type: string }, example: night }
      - { name: If-Match, in: header, schema: { type: string } }
      - { name: If-None-Match, in: header, schema: { type: string } }
      - { name: Idempotency-Key, in: header, schema: { type: string } }
      - { name: Covey-Session, in: header, schema: { type: string } }
    put:
      tags: [control]
      summary: Write a value
      requestBody: { content: { text/plain: { schema: { type: string } } } }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Entry' } } } }
        default: { $ref: '#/components/responses/Error' }
    get:
      tags: [read]
      summary: Read a value
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Entry' } } } }
        default: { $ref: '#/components/responses/Error' }
    delete:
      tags: [control]
      summary: Delete a value
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Entry' } } } }
        default: { $ref: '#/components/responses/Error' }
    post:
      tags: [control]
      summary: Change a counter or a set
      parameters:
        - { name: add, in: query, schema: { type: integer }, example: 1 }
        - { name: insert, in: query, schema: { type: string } }
        - { name: remove, in: query, schema: { type: string } }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Entry' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/state/{bucket}:
    parameters:
      - { name: bucket, in: path, required: true, schema: { type: string }, example: setpoints }
    get:
      tags: [read]
      summary: The entries of a bucket
      parameters:
        - { name: prefix, in: query, schema: { type: string }, example: ni }
        - { name: watch, in: query, schema: { type: string }, description: 'Answer with server-sent events' }
      responses:
        '200':
          description: Success
          content:
            application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Entry' } } }
            text/event-stream: { schema: { type: string } }
        default: { $ref: '#/components/responses/Error' }
    post:
      tags: [socket]
      summary: Change the voters of a linearizable bucket
      parameters:
        - { name: add_voter, in: query, schema: { type: string }, example: south }
        - { name: remove_voter, in: query, schema: { type: string } }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Bucket' } } } }
        '400': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/command:
    post:
      tags: [control]
      summary: Send a command, and wait for its outcome
      parameters:
        - { name: device, in: query, required: true, schema: { type: string }, example: heater }
        - { name: verb, in: query, required: true, schema: { type: string }, example: 'on' }
        - { name: argument, in: query, schema: { type: string } }
        - { name: id, in: query, schema: { type: string }, description: 'A command with a known id is not run again' }
        - { name: expires, in: query, schema: { type: string }, example: 1min }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Outcome' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/alarms:
    get:
      tags: [read]
      summary: The active alarms of all gateways, and the silences
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Alarms' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/alarms/history:
    get:
      tags: [read]
      summary: The last hundred events of alarms, faults and overrides, oldest first
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/AlarmHistory' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/alarms/ack:
    post:
      tags: [control]
      summary: Acknowledge alarms
      parameters:
        - { name: alarm, in: query, required: true, schema: { type: string }, example: full, description: 'A name, or a pattern' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Alarms' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/alarms/silence:
    post:
      tags: [control]
      summary: Hold back the notifications of alarms or faults
      parameters:
        - { name: alarm, in: query, required: true, schema: { type: string }, example: full, description: 'A name, or a pattern' }
        - { name: for, in: query, required: true, schema: { type: string }, example: 2h, description: '0s ends the silence' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Alarms' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/override:
    post:
      tags: [control]
      summary: Hold a relay on or off, and wait up to 8 s for its confirmation
      parameters:
        - { name: device, in: query, required: true, schema: { type: string }, example: heater }
        - { name: verb, in: query, required: true, schema: { type: string }, example: 'off', description: 'on, off, end, or reset for a failed proof. A protection refuses on with status 409' }
        - { name: for, in: query, schema: { type: string }, example: 2h }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Relays' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/relays:
    get:
      tags: [read]
      summary: The reported and the wanted state of each relay
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Relays' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/notify:
    get:
      tags: [control]
      summary: The notifiers, with the address at which a phone can subscribe
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { type: object, required: [name, kind, subscription] } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/notify/test:
    post:
      tags: [control]
      summary: Send a test message
      parameters:
        - { name: name, in: query, schema: { type: string }, example: topic, description: 'The default is all notifiers' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/NotifierTests' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/site:
    get:
      tags: [read]
      summary: The site files, the holder of the address, and the duties
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Site' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/site/file:
    get:
      tags: [socket]
      summary: The text of a site file
      parameters:
        - { name: version, in: query, schema: { type: string }, description: 'The default is the one in use' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object, required: [version, text, files] } } } }
        '404': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/site/apply:
    post:
      tags: [socket]
      summary: Give a site file to all gateways. With faults the status is 422, and `faults` lists them
      parameters:
        - { name: force, in: query, schema: { type: string }, description: 'Also if it interrupts the site' }
      requestBody:
        content:
          application/json:
            schema:
              type: object
              required: [text]
              properties:
                text: { type: string, description: The file in hexadecimal digits. }
                files: { type: object, description: 'The files that it names, by these names, in hexadecimal digits.' }
                path: { type: string, description: Its name in messages. }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Applied' } } } }
        '400': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/site/rollback:
    post:
      tags: [socket]
      summary: Apply an earlier site file again
      parameters:
        - { name: version, in: query, schema: { type: string }, description: 'The default is the one before the newest' }
        - { name: force, in: query, schema: { type: string }, description: 'Also if it interrupts the site' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Applied' } } } }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/site/invite:
    post:
      tags: [socket]
      summary: Issue a code with which one board joins
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object, required: [code, valid_s] } } } }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/session:
    get:
      tags: [read]
      summary: The role of the client, and the time of the gateway
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Session' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/rules:
    get:
      tags: [read]
      summary: The limits of alarms and controls, and the devices that accept commands
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Rules' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/rules/{kind}/{name}:
    parameters:
      - { name: kind, in: path, required: true, schema: { enum: [alarm, control] }, example: alarm }
      - { name: name, in: path, required: true, schema: { type: string }, example: full }
    put:
      tags: [control]
      summary: Adjust a rule on all gateways, or make an alarm. Values that are not named stay; see Page.md
      parameters:
        - { name: above, in: query, schema: { type: number }, example: 0.5, description: 'Likewise below, on_below, off_above, on_above and off_below' }
        - { name: schedule, in: query, schema: { type: string }, description: 'One period of the new schedule; may be repeated' }
        - { name: series, in: query, schema: { type: string }, description: 'Makes a new alarm, with the next three' }
        - { name: notify, in: query, schema: { type: string } }
        - { name: severity, in: query, schema: { enum: [info, warning, critical] } }
        - { name: hold_s, in: query, schema: { type: integer, minimum: 0, maximum: 86400 } }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Rules' } } } }
        default: { $ref: '#/components/responses/Error' }
    delete:
      tags: [control]
      summary: Undo the adjustment, or remove the alarm that was made so
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Rules' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/report:
    get:
      tags: [read]
      summary: The monthly report, as tables of texts and numbers. A number that is not known is null
      parameters:
        - { name: month, in: query, schema: { type: string }, description: 'Such as 2026-03; the default is the last whole month' }
        - { name: time_zone, in: query, schema: { type: string }, example: Europe/Berlin }
        - { name: glob, in: query, schema: { type: string }, description: 'May be repeated; the default is the main series' }
      responses:
        '200':
          description: Success
          content:
            application/json:
              schema:
                type: object
                required: [title, month, notes, tables]
                properties: { tables: { type: array, items: { type: object, required: [title, columns, rows, total] } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/gateways:
    get:
      tags: [read]
      summary: All gateways, with their pages and the days that their cards hold. It waits up to 2 s for peers
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Gateway' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/page:
    get:
      tags: [read]
      summary: The names, groups and favourites of the page, which all gateways share
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object, additionalProperties: { type: string } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/page/{key}:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string, minLength: 1, maxLength: 160 }, example: note }
    put:
      tags: [control]
      summary: Change a setting of the page. All settings together have at most 256 KiB
      requestBody: { content: { text/plain: { schema: { type: string, maxLength: 4096 } } } }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        default: { $ref: '#/components/responses/Error' }
    delete:
      tags: [control]
      summary: Remove a setting of the page
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/web:
    get:
      tags: [socket]
      summary: The certificate of covey web, and the phones that have a token of their own
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object, required: [open, certificate, phones] } } } }
        default: { $ref: '#/components/responses/Error' }
    post:
      tags: [socket]
      summary: Open the page of covey web on all gateways, and return its tokens
      parameters:
        - { name: host, in: query, schema: { type: string }, description: 'The address of this board, for a new certificate' }
        - { name: renew, in: query, schema: { type: string }, description: 'Replace the tokens and the certificate; with the value tokens, only those' }
        - { name: phone, in: query, schema: { type: string }, description: 'Also return phone_token, which can be revoked alone' }
        - { name: read_only, in: query, schema: { type: string }, description: 'That token cannot control' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object, required: [open, host, port, read_token, control_token, fingerprint, expires_t] } } } }
        default: { $ref: '#/components/responses/Error' }
    delete:
      tags: [socket]
      summary: Close that page, and revoke its tokens
      parameters:
        - { name: phone, in: query, schema: { type: string }, description: 'Revoke only the token of this phone' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object, required: [open] } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/join:
    post:
      tags: [socket]
      summary: Join a cluster
      parameters:
        - { name: address, in: query, required: true, schema: { type: string }, description: 'HOST:PORT; may be repeated' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/forget:
    post:
      tags: [socket]
      summary: Forget a dead gateway
      parameters:
        - { name: node, in: query, required: true, schema: { type: string }, example: south }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/key/rotate:
    post:
      tags: [socket]
      summary: Change the cluster key
      parameters:
        - { name: without, in: query, schema: { type: string }, description: 'A gateway to leave out; may be repeated' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/key/abort:
    post:
      tags: [socket]
      summary: Abort that change
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/ring/repair:
    post:
      tags: [socket]
      summary: Restore damaged readings from peers
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/uploads/resend:
    post:
      tags: [socket]
      summary: Send refused readings again, or those of a time range. The progress is `resend` of /v1/uploads
      parameters:
        - { name: upload, in: query, required: true, schema: { type: string }, example: cloud }
        - { name: since, in: query, schema: { type: integer } }
        - { name: until, in: query, schema: { type: integer } }
        - { name: glob, in: query, schema: { type: array, items: { type: string } } }
        - { name: discard, in: query, description: Give the refused readings up, schema: { type: integer, enum: [1] } }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        '404': { $ref: '#/components/responses/Error' }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/leave:
    post:
      tags: [socket]
      summary: Leave the cluster
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        default: { $ref: '#/components/responses/Error' }
components:
  securitySchemes:
    token: { type: http, scheme: bearer }
  responses:
    Error: { description: An error, content: { application/json: { schema: { $ref: '#/components/schemas/Error' } } } }
  schemas:
    Error:
      type: object
      required: [error]
      properties:
        error: { type: string }
        hint: { type: string }
        code: { type: string }
    Message:
      type: object
      required: [number, t, topic, bytes, retained, stored, readings, rejected, dropped, errors]
      properties:
        number: { type: integer, description: Counts the device's messages since the gateway's start }
        t: { type: integer }
        topic: { type: string }
        payload: { type: string, description: Its beginning }
        payload_hex: { type: string, description: In place of a payload that is no text }
        bytes: { type: integer }
        retained: { type: boolean }
        stored: { type: integer }
        readings: { type: array, items: { type: object, required: [metric, unit, value, t, quality] } }
        rejected: { type: object, additionalProperties: { type: integer } }
        dropped: { type: object, additionalProperties: { type: integer } }
        errors: { type: array, items: { type: string } }
    Alarms:
      type: object
      required: [takes_part, alarms, silences]
      properties:
        takes_part: { type: boolean, description: 'false if this gateway has no alarms, notifiers or relays, and does not follow those of others' }
        alarms:
          type: array
          items:
            type: object
            required: [name, alarm, series, severity, text, value, unit, limit, measured, gateway, since_t, acknowledged_t, silenced, escalated]
            properties:
              name: { type: string, description: 'ALARM: SERIES' }
              alarm: { type: string }
              series: { type: string }
              severity: { enum: [info, warning, critical] }
              text: { type: string }
              value: { type: [number, 'null'], description: The value that has raised it }
              unit: { type: [string, 'null'] }
              limit: { type: [number, 'null'] }
              measured: { type: [string, 'null'], description: The time of that value }
              gateway: { type: string }
              since_t: { type: integer }
              acknowledged_t: { type: [integer, 'null'] }
              silenced: { type: boolean }
              escalated: { type: boolean }
        silences:
          type: array
          items:
            type: object
            required: [pattern, until_t]
            properties:
              pattern: { type: string }
              until_t: { type: integer }
    AlarmHistory:
      type: object
      required: [takes_part, events]
      properties:
        takes_part: { type: boolean }
        events:
          type: array
          items:
            type: object
            required: [t, gateway, state, alarm, series, text]
            properties:
              t: { type: integer }
              gateway: { type: string }
              state: { enum: [active, cleared, history, acknowledged, silenced, escalated, overridden] }
              alarm: { type: string }
              series: { type: string }
              text: { type: string }
    Relays:
      type: object
      required: [takes_part, relays]
      properties:
        takes_part: { type: boolean }
        relays:
          type: array
          items:
            type: object
            required: [device, gateway, reported, wanted, reason, obstacle, protection, failed, override_until_t]
            properties:
              device: { type: string }
              gateway: { type: string, description: The one that switches it }
              reported: { enum: ['on', 'off', null] }
              wanted: { enum: ['on', 'off', null] }
              reason: { type: [string, 'null'], description: Who wants that state }
              obstacle: { type: [string, 'null'], description: Why it is not confirmed }
              protection: { type: [string, 'null'], description: Why a protection keeps it off }
              failed: { type: boolean, description: It has a failure that a person can reset }
              override_until_t: { type: [integer, 'null'] }
              inputs:
                type: array
                description: The values of its controls, protections and active alarms, as far as the asked gateway has them; at most 16
                items:
                  type: object
                  required: [rule, series, value, unit, t]
                  properties:
                    rule: { type: string }
                    series: { type: string }
                    value: { type: [number, 'null'] }
                    unit: { type: [string, 'null'] }
                    t: { type: integer, description: When the value was last known to hold }
    NotifierTests:
      type: array
      items:
        type: object
        required: [name, failure]
        properties:
          name: { type: string }
          failure: { type: [string, 'null'] }
    Health:
      type: object
      required: [health, reasons]
      properties:
        health: { enum: [ok, degraded, failed] }
        reasons: { type: array, items: { type: string } }
    Condition:
      description: Something that needs attention. Conditions.md lists the codes.
      type: object
      required: [code, severity, subject, text, remedy, since_t, peer]
      properties:
        code: { type: string }
        severity: { enum: [warning, degraded, failed] }
        subject: { type: string }
        text: { type: string }
        remedy: { type: string }
        since_t: { type: integer }
        peer: { type: [string, 'null'], description: The other gateway that has reported it. }
    Site:
      type: object
      required: [is_site, name, address, address_holders, address_moved_t, needs_setup, versions, gateways, duties]
      properties:
        is_site: { type: boolean }
        name: { type: [string, 'null'] }
        address: { type: [string, 'null'] }
        address_holders: { type: array, items: { type: string } }
        address_moved_t: { type: [integer, 'null'] }
        address_ready: { type: array, description: The gateways that could have the address., items: { type: string } }
        address_awaits_packet: { type: boolean, description: This board has no peer and has received no packet. It takes the address with the first. }
        needs_setup: { type: boolean, description: mosquitto and keepalived of this board do not have the present settings. }
        setting_up: { type: boolean, description: The board is updating them. }
        on_trial: { type: [string, 'null'], description: The version that runs here before the other gateways get it. }
        withdrawn: { type: [string, 'null'], description: The last version if it has failed that trial. }
        withdrawn_because: { type: [string, 'null'] }
        versions: { type: array, description: The newest first., items: { type: object, required: [version, author, t, set_aside] } }
        gateways:
          type: array
          items: { type: object, required: [name, state, version, newest, fault], properties: { state: { enum: [alive, away, outside] } } }
        duties: { type: array, items: { type: object, required: [name, holders] } }
    Session:
      type: object
      required: [role, token, now_t]
      properties:
        role: { enum: [read, control] }
        token: { enum: [valid, wrong, none], description: A listener without a read token answers with any }
        name: { type: [string, 'null'], description: That of the phone whose token it is }
        now_t: { type: integer }
    Rules:
      type: object
      description: Each alarm and control also has schedule, next_t, and what is adjustable. Their values are those in force
      required: [alarms, controls, commands, notifiers, adjustments]
      properties:
        adjustments: { type: array, items: { type: object, required: [key, by, t, is_new_alarm, fault, text, file] } }
        alarms: { type: array, items: { type: object, required: [name, series, except, above, below, silent_s, aggregate, severity] } }
        controls:
          type: array
          items:
            type: object
            required: [name, device, devices, series, scheduled, limits]
            properties:
              limits: { type: array, items: { type: object, required: [name, value, bucket, key] } }
        commands: { type: array, items: { type: string } }
    Gateway:
      description: The days are estimates at the present rate of readings, and null while they are unknown.
      type: object
      required: [name, is_self, state, host, answered, web_port, history_days, capacity_days, outage_days]
      properties:
        web_port: { type: [integer, 'null'], description: That of covey web }
        history_days: { type: [number, 'null'], description: The age of the oldest reading }
        capacity_days: { type: [number, 'null'], description: The history of the full ring }
        outage_days: { type: [number, 'null'], description: For how much longer uploads may fail before a reading is lost }
    Applied:
      type: object
      required: [version, copy_of, notes]
    Version:
      type: object
      required: [version]
      properties:
        version: { type: string }
    Reading:
      type: object
      required: [gateway, device, metric, t, value, quality]
      properties:
        gateway: { type: [string, 'null'] }
        device: { type: string }
        metric: { type: string }
        t: { type: integer }
        value: { type: [number, boolean, string] }
        quality: { enum: [good, clock-unsynced, edges-missed, stale, bad] }
        unit: { type: string }
        node: { type: string }
        log: { type: [string, 'null'] }
        offset: { type: [integer, 'null'] }
        device_t: { type: integer }
        site: { type: string, description: 'In /v1/query: the name of the site, if the series carries it' }
        ended_t: { type: integer, description: 'In /v1/latest and its events: when the device has ended the value. The quality is stale then' }
        history: { type: array }
        interval_ms: { type: integer, description: 'With history: the longest usual time between two readings' }
    Step:
      type: object
      description: With aggregate, it has a member for each of those in place of min, max, mean, count, average and known.
      required: [t]
      properties:
        t: { type: integer }
        average: { type: [number, 'null'] }
        known: { type: [number, 'null'] }
        unit: { type: string }
        kind: { type: string }
        approximate: { type: boolean }
        min: { type: number }
        max: { type: number }
        mean: { type: number }
        count: { type: integer }
        device: { type: string, description: 'If several series were asked for' }
        metric: { type: string }
    Window:
      type: object
      description: It also has a member for each aggregate, which is null if there is no such value.
      required: [t, end_t, device, metric, gateway, node]
      properties:
        t: { type: integer }
        end_t: { type: integer }
        device: { type: string }
        metric: { type: string }
        unit: { type: string }
        gateway: { type: string }
        node: { type: string }
        leap: { type: number, description: 'A rise of a counter that was taken for another meter, and is not in increase' }
        kind: { type: string, description: 'Unless aggregates are listed' }
        approximate: { type: boolean, description: 'Present if it needs more than the hourly statistics have kept' }
    Meaning:
      type: object
      required: [device, metric, gateway, kind, quantity, unit, device_name, name, role, max_hold_s]
      properties:
        device: { type: string }
        metric: { type: string }
        gateway: { type: string }
        kind: { enum: [sample, held, state, counter, resetting-counter, net-counter, angle] }
        quantity: { type: [string, 'null'], description: 'A device class of Home Assistant' }
        unit: { type: [string, 'null'], description: 'That of windows and charts' }
        device_name: { type: [string, 'null'] }
        name: { type: [string, 'null'] }
        role: { enum: [main, other, diagnostic] }
        max_hold_s: { type: [number, 'null'], description: 'Null if the interval of the readings decides' }
    Retirement:
      type: object
      required: [device, t, successor]
      properties:
        device: { type: string }
        t: { type: integer }
        successor: { type: [string, 'null'] }
        notes: { type: array, items: { type: string }, description: 'In the answer to PUT: what is left to do' }
    Status:
      type: object
      required: [gateway, node, version, health, reasons, conditions, uptime_s, configuration, ledger, tree, ring, uploads, brokers, peers, covey, state, commands, alarms, holdings, stale_devices]
      properties:
        gateway: { type: string }
        node: { type: string }
        version: { type: string }
        health: { enum: [ok, degraded, failed] }
        reasons: { type: array, items: { type: string } }
        conditions: { type: array, items: { $ref: '#/components/schemas/Condition' } }
        uptime_s: { type: integer }
        configuration: { type: object }
        ledger: { type: object }
        tree: { type: object }
        ring: { type: object }
        uploads: { type: array, items: { $ref: '#/components/schemas/Upload' } }
        brokers: { type: array }
        peers: { type: array, items: { $ref: '#/components/schemas/Peer' } }
        covey: { type: [object, 'null'] }
        state: { type: array, items: { $ref: '#/components/schemas/Bucket' } }
        commands: { type: object, additionalProperties: { type: integer } }
        alarms: { type: array, items: { $ref: '#/components/schemas/Alarm' } }
        holdings: { type: object }
        stale_devices:
          description: Devices that are silent for longer than their expected_interval, and the names of the first five.
          type: object
          required: [count, first]
          properties:
            count: { type: integer }
            first: { type: array, items: { type: string } }
    Alarm:
      type: object
      required: [name, gateway, since_t]
      properties:
        name: { type: string }
        gateway: { type: string }
        since_t: { type: integer }
    Device:
      type: object
      required: [id, driver, state, restarts, last_t, series, received, waiting, stored, duplicate, rejected, dropped, taken_by, last_error]
      properties:
        id: { type: string }
        driver: { type: string }
        state: { type: string }
        restarts: { type: integer }
        last_t: { type: [integer, 'null'] }
        series: { type: integer }
        received: { type: integer }
        waiting: { type: integer }
        stored: { type: integer }
        duplicate: { type: integer }
        rejected: { type: object, additionalProperties: { type: integer } }
        dropped: { type: object, additionalProperties: { type: integer } }
        taken_by: { type: [string, 'null'] }
        last_error: { type: [string, 'null'] }
    Upload:
      type: object
      required: [name, state, required, stored, uploaded, pending, refused, evicted, damaged, last_error, refused_readings]
      properties:
        name: { type: string }
        state: { type: string }
        required: { type: boolean }
        stored: { type: integer }
        uploaded: { type: integer }
        pending: { type: integer }
        refused: { type: integer }
        evicted: { type: object, additionalProperties: { type: integer } }
        damaged: { type: integer }
        last_error: { type: [string, 'null'] }
        refused_readings: { type: array }
        refusals: { type: array, description: 'Refused readings that wait for a person: device, metric, count, first_t, last_t, reason' }
        resent: { type: integer }
        resend: { type: [object, 'null'], description: 'The last order: state, sent, refused, missing, reason, last_error' }
        bytes: { type: [integer, 'null'] }
        bytes_per_month: { type: [integer, 'null'] }
        bytes_this_month: { type: [integer, 'null'], description: Only with a monthly_budget. }
        request_limit: { type: integer, description: The most readings in the next request. }
    Peer:
      type: object
      required: [name, node, address, state, since_s, protocol]
      properties:
        name: { type: string }
        node: { type: string }
        address: { type: string }
        state: { type: string }
        since_s: { type: integer }
        protocol: { type: string }
    Ring:
      type: object
      required: [gateway, node, bytes, readings, copies, oldest_t, newest_t, segments, logs]
      properties:
        gateway: { type: string }
        node: { type: string }
        bytes: { type: integer }
        readings: { type: integer }
        copies: { type: integer }
        oldest_t: { type: [integer, 'null'] }
        newest_t: { type: [integer, 'null'] }
        segments: { type: array }
        logs: { type: array }
        statistics:
          type: [object, 'null']
          properties:
            series: { type: integer }
            bytes: { type: integer }
            oldest_t: { type: [integer, 'null'] }
            backlog: { type: integer, description: 'Readings that are not summarized yet' }
            missed: { type: integer, description: 'Readings that left the ring before that, since the start' }
            written_bytes: { type: integer }
        index:
          type: [object, 'null']
          properties:
            files: { type: integer }
            bytes: { type: integer }
            readings: { type: integer }
            written_bytes: { type: integer }
            damaged_files: { type: integer }
    Bucket:
      type: object
      required: [name, model, store, keys, available, reasons, voters]
      properties:
        name: { type: string }
        model: { type: string }
        store: { type: string }
        keys: { type: integer }
        available: { type: boolean }
        reasons: { type: array, items: { type: string } }
        voters: { type: array, items: { type: string } }
    Entry:
      type: object
      required: [key, value, revision, conflicts]
      properties:
        key: { type: string }
        value: {}
        revision: { type: [string, 'null'] }
        conflicts: { type: array }
        age_ms: { type: integer, description: 'For how long this gateway has had the value. Only in the answer to a GET of one key.' }
        session: { type: [string, 'null'] }
    Outcome:
      type: object
      required: [id, device, verb, argument, state, reason, gateway]
      properties:
        id: { type: string }
        device: { type: string }
        verb: { type: string }
        argument: { type: [string, 'null'] }
        state: { type: string }
        reason: { type: [string, 'null'] }
        gateway: { type: [string, 'null'] }
