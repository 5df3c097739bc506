openapi: 3.1.0
info:
  title: Covey
  version: '1'
  description: >-
    Times are Unix milliseconds. Objects may have more members, and get new ones. With application/x-ndjson the schema is that of one line;
    other lines are empty, or have note, dropped or error. A plus in a query is a plus. The answer to an order that is in effect but not on
    the disk has the member unsaved, with the reason; except for the orders of the cluster and of uploads, it also has the header Covey-Unsaved.
tags:
  - { name: read, description: Needs the read or the control token. }
  - { name: control, description: Needs the control token. }
  - { name: setup, description: Needs the token of covey web --setup. }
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
      - { name: device, in: path, required: true, schema: { type: string, minLength: 1, maxLength: 128 }, example: probe, description: 'Its id, or its name in the web UI' }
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
  /v1/probes:
    get:
      tags: [read]
      summary: The probe that each series belongs to
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Probe' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/probes/{device}:
    parameters:
      - { name: device, in: path, required: true, schema: { type: string, minLength: 1, maxLength: 128 }, example: probe, description: 'Its id, or its name in the web UI' }
    put:
      tags: [control]
      summary: Assign a probe to a series on all gateways. A present probe that has the series gets the other one
      parameters:
        - { name: id, in: query, required: true, schema: { type: string }, example: 0316A2794FFF }
        - { name: series, in: query, required: true, schema: { type: string, maxLength: 24 }, example: DS18B20-1 }
      responses:
        '200': { description: The probes of the device, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Probe' } } } } }
        default: { $ref: '#/components/responses/Error' }
    delete:
      tags: [control]
      summary: End the fault of a missing probe that was removed on purpose
      parameters:
        - { name: id, in: query, required: true, schema: { type: string }, example: 0316A2794FFF }
      responses:
        '200': { description: The probes of the device, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Probe' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/corrections:
    get:
      tags: [read]
      summary: The corrections of the past
      parameters:
        - { name: time_zone, in: query, schema: { type: string }, example: Europe/Berlin, description: 'For the texts' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Correction' } } } } }
        default: { $ref: '#/components/responses/Error' }
    post:
      tags: [control]
      summary: Correct a series on all gateways. The answer is 409 if the period has nothing to correct
      parameters:
        - { name: series, in: query, required: true, schema: { type: string }, example: tank/level, description: 'DEVICE/METRIC' }
        - { name: action, in: query, required: true, schema: { type: string, enum: [leave-out, exchange, count, unit] }, example: leave-out }
        - { name: since, in: query, required: true, schema: { type: integer, minimum: 0 }, example: 0 }
        - { name: until, in: query, schema: { type: integer, minimum: 0 }, description: 'Now by default, and at the latest' }
        - { name: unit, in: query, schema: { type: string }, description: 'Only for the action unit' }
        - { name: reason, in: query, schema: { type: string, maxLength: 200 } }
        - { name: gateway, in: query, schema: { type: string }, description: 'The board, if several have the device' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Correction' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/corrections/{id}:
    parameters:
      - { name: id, in: path, required: true, schema: { type: string, minLength: 1 }, example: 3fa81c07 }
    delete:
      tags: [control]
      summary: Undo a correction
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Correction' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/chart:
    get:
      tags: [read]
      summary: Steps, totals and extremes in display units. Repeat device and metric for up to 64 series
      parameters:
        - { name: device, in: query, required: true, schema: { type: string }, example: tank }
        - { name: metric, in: query, required: true, schema: { type: string }, example: level }
        - { name: gateway, in: query, schema: { type: string }, description: 'For each series or for none; * means all' }
        - { name: period, in: query, schema: { type: string, enum: [day, week, month, year] }, example: day, description: 'In place of since and until' }
        - { name: t, in: query, schema: { type: integer, minimum: 0 }, description: 'Any time in the period; the default is now' }
        - { name: since, in: query, schema: { type: integer, minimum: 0 } }
        - { name: until, in: query, schema: { type: integer, minimum: 0 } }
        - { name: time_zone, in: query, schema: { type: string }, example: Europe/Berlin }
        - { name: every, in: query, schema: { type: string, enum: [total, hour, reading] }, description: 'total has no steps. The others are for format=csv' }
        - { name: format, in: query, schema: { type: string, enum: [json, csv] } }
        - { name: locale, in: query, schema: { type: string }, description: 'With format=csv: the language of the spreadsheet, such as de' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Chart' } }, text/csv: { schema: { type: string } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/tail:
    get:
      tags: [read]
      summary: Readings of all gateways as they become durable
      parameters:
        - { name: glob, in: query, schema: { type: string, minLength: 1, maxLength: 300 }, example: tank, description: 'Pattern for DEVICE/METRIC or DEVICE; may be repeated' }
      responses:
        '200': { description: Success, content: { application/x-ndjson: { schema: { $ref: '#/components/schemas/Reading' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/events:
    get:
      tags: [read]
      summary: Live updates; see Reference/API.md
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
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/KeyAnswer' } } } }
        default: { $ref: '#/components/responses/Error' }
    get:
      tags: [read]
      summary: Read a value
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/KeyAnswer' } } } }
        default: { $ref: '#/components/responses/Error' }
    delete:
      tags: [control]
      summary: Delete a value
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/KeyAnswer' } } } }
        default: { $ref: '#/components/responses/Error' }
    post:
      tags: [control]
      summary: Change a counter or a set
      parameters:
        - { name: add, in: query, schema: { type: integer }, example: 1 }
        - { name: insert, in: query, schema: { type: string } }
        - { name: remove, in: query, schema: { type: string } }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/KeyAnswer' } } } }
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
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/Notifier' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/notify/test:
    post:
      tags: [control]
      summary: Send a test message
      parameters:
        - { name: name, in: query, schema: { type: string }, example: topic, description: 'The default is all notifiers' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: array, items: { $ref: '#/components/schemas/NotifierTest' } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/reload:
    post:
      tags: [socket]
      summary: Read covey.toml again. With faults the status is 422, and `faults` lists them
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Reload' } } } }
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
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/SiteFile' } } } }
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
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Invitation' } } } }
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
      summary: Adjust a rule on all gateways, or make an alarm. Values that are not named stay; see API.md
      parameters:
        - { name: above, in: query, schema: { type: number }, example: 0.5, description: 'Likewise below, on_below, off_above, on_above and off_below' }
        - { name: schedule, in: query, schema: { type: string }, description: 'One period of the new schedule; may be repeated' }
        - { name: series, in: query, schema: { type: string }, description: 'Makes a new alarm, with the next four' }
        - { name: is, in: query, schema: { type: string }, description: 'The name of a state, in place of limits' }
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
        - { name: format, in: query, schema: { type: string, enum: [json, csv] } }
        - { name: locale, in: query, schema: { type: string }, description: 'With format=csv: the language of the spreadsheet, such as de' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Report' } }, text/csv: { schema: { type: string } } } }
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
      summary: The names, groups and favourites of the web UI, which all gateways share
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object, additionalProperties: { type: string } } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/page/{key}:
    parameters:
      - { name: key, in: path, required: true, schema: { type: string, minLength: 1, maxLength: 160 }, example: note }
    put:
      tags: [control]
      summary: Change a setting of the web UI. All settings together have at most 256 KiB
      requestBody: { content: { text/plain: { schema: { type: string, maxLength: 4096 } } } }
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        default: { $ref: '#/components/responses/Error' }
    delete:
      tags: [control]
      summary: Remove a setting of the web UI
      responses:
        '200': { description: Success, content: { application/json: { schema: { type: object } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/setup:
    get:
      tags: [setup]
      summary: The forms of the set-up, the present entries, and the relays that can be added
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Setup' } } } }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/setup/{section}/{name}:
    parameters:
      - { name: section, in: path, required: true, schema: { type: string }, example: alarm }
      - { name: name, in: path, required: true, schema: { type: string }, example: cold }
      - { name: version, in: query, schema: { type: string }, description: 'The version that /v1/setup has named' }
    put:
      tags: [setup]
      summary: Add an entry to the site file, or change one
      description: Fields that the body lacks stay as they are, and an empty one removes its key.
      parameters:
        - { name: form, in: query, required: true, schema: { type: string }, example: limit-alarm }
        - { name: new, in: query, schema: { type: string }, description: 'Add the entry, unless its name is taken' }
      requestBody: { required: true, content: { application/json: { schema: { type: object, additionalProperties: { type: string } } } } }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Setup' } } } }
        '400': { $ref: '#/components/responses/Error' }
        '422': { $ref: '#/components/responses/Error' }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
    delete:
      tags: [setup]
      summary: Remove an entry from the site file
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Setup' } } } }
        '409': { $ref: '#/components/responses/Error' }
        '422': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/setup/undo:
    post:
      tags: [setup]
      summary: Take back the last change of the set-up, unless another version has followed
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Setup' } } } }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/setup/upload/{name}/test:
    post:
      tags: [setup]
      summary: Try an upload as covey doctor does
      parameters:
        - { name: name, in: path, required: true, schema: { type: string }, example: cloud }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/UploadTest' } } } }
        '404': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/web:
    get:
      tags: [socket]
      summary: The certificate of covey web, and the phones that have a token of their own
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Web' } } } }
        default: { $ref: '#/components/responses/Error' }
    post:
      tags: [socket]
      summary: Turn on the web UI on all gateways, and return its tokens
      parameters:
        - { name: host, in: query, schema: { type: string }, description: 'The address of this board, for a new certificate' }
        - { name: renew, in: query, schema: { type: string }, description: 'Replace the tokens and the certificate; with the value tokens, only those' }
        - { name: phone, in: query, schema: { type: string }, description: 'Also return phone_token, which can be revoked alone' }
        - { name: setup, in: query, schema: { type: string }, description: 'Also return setup_token, which replaces the last one' }
        - { name: read_only, in: query, schema: { type: string }, description: 'That token cannot control' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/WebTokens' } } } }
        default: { $ref: '#/components/responses/Error' }
    delete:
      tags: [socket]
      summary: Close that page, and revoke its tokens
      parameters:
        - { name: phone, in: query, schema: { type: string }, description: 'Revoke only the token of this phone' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Web' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/join:
    post:
      tags: [socket]
      summary: Join a cluster
      parameters:
        - { name: address, in: query, required: true, schema: { type: string }, description: 'HOST:PORT; may be repeated' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Join' } } } }
        default: { $ref: '#/components/responses/Error' }
  /v1/forget:
    post:
      tags: [socket]
      summary: Forget a dead gateway
      parameters:
        - { name: node, in: query, required: true, schema: { type: string }, example: south }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Forgotten' } } } }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/key/rotate:
    post:
      tags: [socket]
      summary: Change the cluster key
      parameters:
        - { name: without, in: query, schema: { type: string }, description: 'A gateway to leave out; may be repeated' }
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Key' } } } }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/key/abort:
    post:
      tags: [socket]
      summary: Abort that change
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Key' } } } }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/ring/repair:
    post:
      tags: [socket]
      summary: Restore damaged readings from peers
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Repair' } } } }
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
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Resend' } } } }
        '404': { $ref: '#/components/responses/Error' }
        '409': { $ref: '#/components/responses/Error' }
        default: { $ref: '#/components/responses/Error' }
  /v1/leave:
    post:
      tags: [socket]
      summary: Leave the cluster
      responses:
        '200': { description: Success, content: { application/json: { schema: { $ref: '#/components/schemas/Leave' } } } }
        default: { $ref: '#/components/responses/Error' }
components:
  securitySchemes:
    token: { type: http, scheme: bearer }
  responses:
    Error: { description: An error, content: { application/json: { schema: { $ref: '#/components/schemas/Error' } } } }
  schemas:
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
        site: { type: string, description: 'In /v1/query and /v1/latest: the name of the site, if the series carries it' }
        state: { enum: [current, overdue, old, silent, failed, offline], description: 'In /v1/latest and its events: whether the value holds' }
        confirmed_t: { type: integer, description: 'In /v1/latest and its events: when the value was last confirmed, if a rule reads it and that is later than t' }
        ended_t: { type: integer, description: 'In /v1/latest and its events: when the device has ended the value. The quality is stale then' }
        history: { type: array, items: { type: number } }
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
        leap: { type: number, description: 'The sum of the steps of a counter that are not in increase' }
        doubts:
          type: array
          items:
            type: object
            required: [kind, t, amount]
            properties:
              kind: { type: string, enum: [leap, misreading, reset, unusual, gap, missing] }
              t: { type: integer }
              amount: { type: number }
        kind: { type: string, description: 'Unless aggregates are listed' }
        approximate: { type: boolean, description: 'Present if it needs more than the hourly statistics have kept' }
    # The rest is made by `covey reference api`. Change the declarations of the documents, not these lines.
    Alarm:
      type: object
      required: [name, gateway, since_t]
      properties:
        name: { type: string, description: 'Its metric in the device (alarms)' }
        gateway: { type: string, description: 'The one that has raised it' }
        since_t: { type: integer }
    AlarmHistory:
      type: object
      required: [takes_part, events]
      properties:
        takes_part: { type: boolean }
        events: { type: array, items: { $ref: '#/components/schemas/AlarmHistoryEvent' } }
    AlarmHistoryEvent:
      type: object
      required: [t, gateway, state, alarm, series, text]
      properties:
        t: { type: integer }
        gateway: { type: string }
        state: { type: string, description: 'active, cleared, history, acknowledged, silenced, escalated or overridden' }
        alarm: { type: string }
        series: { type: string }
        text: { type: string }
    Alarms:
      type: object
      required: [takes_part, alarms, silences]
      properties:
        takes_part: { type: boolean, description: 'False if this gateway has no alarms, notifiers or relays, and does not follow those of others' }
        alarms: { type: array, items: { $ref: '#/components/schemas/AlarmsAlarm' } }
        silences: { type: array, items: { $ref: '#/components/schemas/AlarmsSilence' } }
    AlarmsAlarm:
      type: object
      required: [name, alarm, series, severity, text, unit, measured, value, limit, gateway, since_t, acknowledged_t, silenced, escalated]
      properties:
        name: { type: string, description: 'ALARM: SERIES' }
        alarm: { type: [string, 'null'] }
        series: { type: [string, 'null'] }
        severity: { type: [string, 'null'], description: 'info, warning or critical' }
        text: { type: [string, 'null'] }
        unit: { type: [string, 'null'] }
        measured: { type: [string, 'null'], description: 'The time of the value' }
        value: { type: [number, 'null'], description: 'The value that has raised it' }
        limit: { type: [number, 'null'] }
        gateway: { type: string }
        since_t: { type: integer }
        acknowledged_t: { type: [integer, 'null'] }
        silenced: { type: boolean }
        escalated: { type: boolean }
    AlarmsSilence:
      type: object
      required: [pattern, until_t]
      properties:
        pattern: { type: string }
        until_t: { type: integer }
    Applied:
      type: object
      required: [version, copy_of, notes]
      properties:
        version: { type: string }
        copy_of: { type: [string, 'null'], description: 'The earlier version, after a rollback' }
        notes: { type: array, items: { type: string } }
    Broker:
      type: object
      required: [name, state, error, received, batches, connects, failures, sessions_forgotten, possible_duplicates, silent_s, session_expiry_s, refused, shared]
      properties:
        name: { type: string }
        state: { type: string }
        error: { type: [string, 'null'], description: 'The latest error, even if the connection has recovered since' }
        received: { type: integer }
        batches: { type: integer }
        connects: { type: integer }
        failures: { type: integer }
        sessions_forgotten: { type: integer }
        possible_duplicates: { type: integer, description: 'Messages that were stored although they may be redeliveries' }
        silent_s: { type: [integer, 'null'], description: 'Set after silent_alarm' }
        session_expiry_s: { type: [integer, 'null'], description: 'Set if the broker grants less than was requested' }
        refused: { type: array, items: { $ref: '#/components/schemas/BrokerRefusedFilter' } }
        stamps: { $ref: '#/components/schemas/BrokerStamps', description: 'Internals/Brokers.md describes them' }
        shared: { anyOf: [{ $ref: '#/components/schemas/BrokerSharing' }, { type: 'null' }], description: 'Null if no other gateway may read the broker' }
    BrokerRefusedFilter:
      type: object
      required: [filter, reason]
      properties:
        filter: { type: string }
        reason: { type: string }
    BrokerSharing:
      type: object
      required: [state, others, warnings, waiting, stood_by, confirmed, taken_over, rescued, dropped, known, malformed]
      properties:
        state: { type: string, description: 'away: not connected; listens: peers process all messages; waits: for peers or their handover; alone: it processes all; shares: it processes its share' }
        others: { type: array, items: { type: string }, description: 'The gateways that share the messages now' }
        warnings: { type: array, items: { type: string } }
        waiting: { type: integer }
        stood_by: { type: integer }
        confirmed: { type: integer }
        taken_over: { type: integer }
        rescued: { type: integer }
        dropped: { type: integer }
        known: { type: integer }
        malformed: { type: integer }
    BrokerStamps:
      type: object
      required: [state, waiting_for, missing]
      properties:
        state: { type: string, description: 'unknown, used, absent, unverified or waiting' }
        waiting_for: { type: array, items: { type: string }, description: 'The gateways that cannot use stamps' }
        missing: { type: integer }
    Bucket:
      type: object
      required: [name, model, store, keys, available, reasons, voters, missing_voters, losses]
      properties:
        name: { type: string }
        model: { type: string }
        store: { type: string }
        keys: { type: integer }
        available: { type: boolean }
        reasons: { type: array, items: { type: string } }
        voters: { type: array, items: { type: string } }
        missing_voters: { type: array, items: { type: string } }
        losses: { type: integer, description: 'Faults after which acknowledged writes may be lost' }
    Chart:
      type: object
      required: [since, until, every, step_ms, traces]
      properties:
        since: { type: integer }
        until: { type: integer, description: 'Exclusive. That of a calendar period may be in the future' }
        every: { type: [string, 'null'], description: 'The length of bars: 5 minutes, hour, day, month or year' }
        step_ms: { type: integer, description: 'For months, that of the shortest' }
        traces: { type: array, items: { $ref: '#/components/schemas/ChartTrace' }, description: 'In the order of the request' }
    ChartAccount:
      type: object
      required: [first, last, added, left_out]
      properties:
        first: { type: number, description: 'The meter''s reading at the beginning of the range' }
        last: { type: number }
        added: { type: number, description: 'For resets, rollovers and falls' }
        left_out: { type: number, description: 'Rises that are not consumption' }
    ChartExtreme:
      type: object
      required: [value, t]
      properties:
        value: { type: number }
        t: { type: integer }
    ChartStep:
      type: object
      required: [t, end_t, value]
      properties:
        t: { type: integer }
        end_t: { type: integer }
        value: { type: number, description: 'The use of a counter, or else the average' }
        lowest: { type: number }
        highest: { type: number }
        reading: { type: number, description: 'The value of its only reading' }
        is_held: { type: boolean, description: 'It has no reading, and shows the value of an earlier one' }
        after_gap: { type: boolean, description: 'It includes the use of a gap before it' }
    ChartTrace:
      type: object
      required: [device, metric, unit, kind, total, lowest, highest, steps, notes]
      properties:
        device: { type: string }
        metric: { type: string }
        unit: { type: [string, 'null'] }
        kind: { type: string, description: 'counter, flag or number' }
        total: { type: [number, 'null'], description: 'The use of a counter, or the seconds for which a boolean was true' }
        account: { $ref: '#/components/schemas/ChartAccount', description: 'The total of a counter is last - first + added - left_out' }
        after_gap: { type: boolean, description: 'The total includes the use of a gap that began before the range' }
        lowest: { anyOf: [{ $ref: '#/components/schemas/ChartExtreme' }, { type: 'null' }] }
        highest: { anyOf: [{ $ref: '#/components/schemas/ChartExtreme' }, { type: 'null' }] }
        steps: { type: array, items: { $ref: '#/components/schemas/ChartStep' }, description: 'Nothing is known of the time between two that do not touch' }
        notes: { type: array, items: { type: string }, description: 'What was left out, doubted or corrected' }
        notes_summary: { type: string, description: 'What the notes on a counter are about, in a few words' }
    Cluster:
      type: object
      required: [address, linked, departure, link_error, mdns, key, members, copies_wanted, under_replicated, lacking_gateways, link, queries, ignored]
      properties:
        address: { type: string }
        linked: { type: boolean }
        departure: { enum: ['staying', 'emptying', 'leaving', 'left'] }
        link_error: { type: [string, 'null'] }
        mdns: { anyOf: [{ $ref: '#/components/schemas/ClusterMDNS' }, { type: 'null' }], description: 'Null if mDNS is switched off' }
        key: { anyOf: [{ $ref: '#/components/schemas/Key' }, { type: 'null' }], description: 'Null if the cluster has no key of its own' }
        members: { $ref: '#/components/schemas/ClusterMemberCounts', description: 'The other gateways by their states' }
        copies_wanted: { type: integer }
        under_replicated: { $ref: '#/components/schemas/ClusterUnderReplicated' }
        lacking_gateways: { type: integer, description: 'Readings that lack copies because too few gateways are alive' }
        link: { anyOf: [{ $ref: '#/components/schemas/ClusterLink' }, { type: 'null' }], description: 'Null while it is down' }
        queries: { $ref: '#/components/schemas/ClusterQueries' }
        ignored: { type: object, additionalProperties: { type: integer }, description: 'Messages of peers' }
    ClusterLink:
      type: object
      required: [datagrams_sent, datagram_bytes_sent, datagrams_received, datagram_bytes_received, datagrams_unsent, datagrams_overrun, frames_sent, frame_bytes_sent, frames_received, frame_bytes_received, refused, refused_certificates]
      properties:
        datagrams_sent: { type: integer }
        datagram_bytes_sent: { type: integer }
        datagrams_received: { type: integer }
        datagram_bytes_received: { type: integer }
        datagrams_unsent: { type: integer }
        datagrams_overrun: { type: integer }
        frames_sent: { type: integer }
        frame_bytes_sent: { type: integer }
        frames_received: { type: integer }
        frame_bytes_received: { type: integer }
        refused: { type: object, additionalProperties: { type: integer } }
        refused_certificates: { type: array, items: { type: string }, description: 'The last ones' }
    ClusterMDNS:
      type: object
      required: [announced, found, foreign, passed_over, error]
      properties:
        announced: { type: boolean }
        found: { type: integer, description: 'Announcements of this cluster' }
        foreign: { type: integer, description: 'Those of other clusters' }
        passed_over: { type: integer, description: 'Those for which there was no room' }
        error: { type: [string, 'null'] }
    ClusterMemberCounts:
      type: object
      required: [alive, suspect, dead, left]
      properties:
        alive: { type: integer }
        suspect: { type: integer }
        dead: { type: integer }
        left: { type: integer }
    ClusterQueries:
      type: object
      required: [served_pages, served_bytes, turned_away, refused, malformed, asked_pages, asked_readings, asked_unanswered, asked_malformed]
      properties:
        served_pages: { type: integer }
        served_bytes: { type: integer }
        turned_away: { type: integer }
        refused: { type: integer }
        malformed: { type: integer }
        asked_pages: { type: integer }
        asked_readings: { type: integer }
        asked_unanswered: { type: integer }
        asked_malformed: { type: integer }
    ClusterUnderReplicated:
      type: object
      required: [logs, readings]
      properties:
        logs: { type: integer }
        readings: { type: integer }
    Condition:
      type: object
      required: [code, severity, subject, text, remedy, since_t, peer, cause]
      properties:
        code: { type: string, description: 'Conditions.md lists the codes' }
        severity: { type: string, description: 'warning, degraded or failed' }
        subject: { type: string }
        text: { type: string }
        remedy: { type: string }
        since_t: { type: [integer, 'null'] }
        peer: { type: [string, 'null'], description: 'The other gateway that has reported it' }
        cause: { type: [string, 'null'], description: 'What has failed. Conditions with one cause have the same text here' }
    Correction:
      type: object
      required: [id, device, metric, gateway, action, unit, since, until, reason, t, text]
      properties:
        id: { type: string }
        device: { type: string }
        metric: { type: string }
        gateway: { type: [string, 'null'], description: 'Null unless it is only for the hardware of one board' }
        action: { type: string, description: 'leave-out, exchange, count or unit' }
        unit: { type: [string, 'null'] }
        since: { type: integer }
        until: { type: integer }
        reason: { type: [string, 'null'] }
        t: { type: integer, description: 'When it was made' }
        text: { type: string, description: 'What it does, for people' }
        by: { type: string, description: 'The phone that has ordered it' }
        notes: { type: array, items: { type: string }, description: 'In the answer to a change: its effect' }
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
        taken_by: { type: [string, 'null'], description: 'The other gateway that processes its messages' }
        last_error: { type: [string, 'null'] }
    Entry:
      type: object
      required: [key, value, revision, conflicts]
      properties:
        key: { type: string }
        value: { anyOf: [{ type: string }, { type: integer }, { type: array, items: { type: string } }, { type: 'null' }], description: 'Null if the key has none' }
        revision: { type: [string, 'null'] }
        conflicts: { type: array, items: { type: string }, description: 'Values that were written at the same time' }
    Error:
      type: object
      required: [error]
      properties:
        error: { type: string }
        hint: { type: string }
        code: { type: string, description: 'For shared state and commands' }
        faults: { type: array, items: { type: string }, description: 'Those of a site file' }
        key: { type: string, description: 'The field of a set-up form that is wrong' }
    Forgotten:
      type: object
      required: [forgotten, node]
      properties:
        forgotten: { type: string }
        node: { type: string }
    Gateway:
      type: object
      required: [name, is_self, state, host, public_url, answered, web_port, history_days, capacity_days, outage_days]
      properties:
        name: { type: string }
        is_self: { type: boolean }
        state: { enum: ['alive', 'suspect', 'dead', 'left'] }
        host: { type: [string, 'null'] }
        public_url: { type: [string, 'null'] }
        answered: { type: boolean }
        web_port: { type: [integer, 'null'], description: 'That of covey web' }
        history_days: { type: [number, 'null'], description: 'The age of the oldest reading' }
        capacity_days: { type: [number, 'null'], description: 'The history of the full ring' }
        outage_days: { type: [number, 'null'], description: 'For how much longer uploads may fail before a reading is lost' }
        local_entries: { type: array, items: { $ref: '#/components/schemas/LocalEntry' }, description: 'In a site, the entries of its covey.toml that the site file lacks' }
    Health:
      type: object
      required: [health, reasons]
      properties:
        health: { enum: ['ok', 'degraded', 'failed'] }
        reasons: { type: array, items: { type: string }, description: 'Why the health is not ok' }
    Invitation:
      type: object
      required: [code, valid_s]
      properties:
        code: { type: string }
        valid_s: { type: integer }
    Join:
      type: object
      required: [alive, link_error, addresses]
      properties:
        alive: { type: integer, description: 'The number of other gateways' }
        link_error: { type: [string, 'null'] }
        addresses: { type: array, items: { $ref: '#/components/schemas/JoinAddress' } }
    JoinAddress:
      type: object
      required: [address, member, error]
      properties:
        address: { type: string }
        member: { type: [string, 'null'], description: 'The gateway that has answered there' }
        error: { type: [string, 'null'] }
    Key:
      type: object
      required: [id, known, error, change]
      properties:
        id: { type: string }
        known: { type: integer, description: 'The number of keys that are accepted' }
        error: { type: [string, 'null'], description: 'Why the keys cannot be stored' }
        change: { anyOf: [{ $ref: '#/components/schemas/KeyChange' }, { type: 'null' }], description: 'Null if the key was never changed' }
    KeyAnswer:
      type: object
      required: [key, value, revision, conflicts, session]
      properties:
        key: { type: string }
        value: { anyOf: [{ type: string }, { type: integer }, { type: array, items: { type: string } }, { type: 'null' }], description: 'Null if the key has none' }
        revision: { type: [string, 'null'] }
        conflicts: { type: array, items: { type: string }, description: 'Values that were written at the same time' }
        session: { type: [string, 'null'] }
        age_ms: { type: integer, description: 'In the answer to GET: for how long this gateway has had the value' }
        error: { type: string, description: 'Set if the key has no value' }
        code: { type: string }
    KeyAwaitedGateway:
      type: object
      required: [name, node, state, stage]
      properties:
        name: { type: string }
        node: { type: string }
        state: { type: string, description: 'That of the peer, or unknown' }
        stage: { enum: ['unaware', 'lacking', 'installed', 'using', 'done'] }
    KeyChange:
      type: object
      required: [number, target, stage, waits_for]
      properties:
        number: { type: integer }
        target: { type: string }
        stage: { enum: ['unaware', 'lacking', 'installed', 'using', 'done'] }
        waits_for: { type: array, items: { $ref: '#/components/schemas/KeyAwaitedGateway' } }
    Leave:
      type: object
      required: [state, readings, reason, not_copied, not_uploaded, broker_unread]
      properties:
        state: { enum: ['staying', 'emptying', 'leaving', 'left'] }
        readings: { type: integer, description: 'Those that are on no other gateway yet' }
        reason: { type: [string, 'null'], description: 'Why it may never be able to leave' }
        not_copied: { type: integer, description: 'Readings that no peer has copied, if no gateway has a required upload' }
        not_uploaded: { type: object, additionalProperties: { type: integer }, description: 'Readings by upload, for those that are not required' }
        broker_unread: { type: boolean, description: 'The site''s broker on this board may have further messages' }
    Ledger:
      type: object
      required: [received, waiting, stored, duplicate, rejected, dropped, balanced, sinks, streams]
      properties:
        received: { type: integer }
        waiting: { type: integer }
        stored: { type: integer }
        duplicate: { type: integer }
        rejected: { type: object, additionalProperties: { type: integer } }
        dropped: { type: object, additionalProperties: { type: integer } }
        balanced: { type: boolean }
        sinks: { type: object, additionalProperties: { $ref: '#/components/schemas/UploadCounts' }, description: 'By upload' }
        streams: { type: array, items: { $ref: '#/components/schemas/LedgerStream' } }
    LedgerStream:
      type: object
      required: [device, received, waiting, stored, duplicate, rejected, dropped, sinks]
      properties:
        device: { type: string }
        received: { type: integer }
        waiting: { type: integer }
        stored: { type: integer }
        duplicate: { type: integer }
        rejected: { type: object, additionalProperties: { type: integer } }
        dropped: { type: object, additionalProperties: { type: integer } }
        sinks: { type: object, additionalProperties: { $ref: '#/components/schemas/UploadCounts' } }
    LocalEntry:
      type: object
      required: [section, name]
      properties:
        section: { type: string, description: 'Such as device or alarm' }
        name: { type: string }
        stays_because: { type: string, description: 'Why covey site move would leave it there' }
    Meaning:
      type: object
      required: [device, metric, gateway, kind, quantity, unit, device_name, name, role, max_hold_s, label, rank, is_main, is_meter]
      properties:
        device: { type: string }
        metric: { type: string }
        gateway: { type: [string, 'null'] }
        kind: { type: string, description: 'sample, held, state, counter, resetting-counter, net-counter or angle' }
        quantity: { type: [string, 'null'], description: 'A device class of Home Assistant' }
        unit: { type: [string, 'null'], description: 'That of windows and charts' }
        device_name: { type: [string, 'null'] }
        name: { type: [string, 'null'] }
        role: { type: string, description: 'main, other or diagnostic' }
        max_hold_s: { type: [number, 'null'], description: 'Null if the interval of the readings decides' }
        label: { type: string, description: 'The plain name of the metric, for where name is null' }
        flag_words: { type: array, items: { type: string }, description: 'For false and for true' }
        display_unit: { type: string, description: 'If people read another unit, such as kWh for Wh' }
        display_factor: { type: number, description: 'Converts from unit to display_unit' }
        rank: { type: integer, description: '0 for the most telling value of its device' }
        is_main: { type: boolean, description: 'One of the few values that its device exists for' }
        is_meter: { type: boolean, description: 'A counter whose use no other counter of its device includes' }
        total_label: { type: string, description: 'The tariffs of a device with the same text add up to one meter' }
    Message:
      type: object
      required: [number, t, topic, bytes, retained, stored, readings, rejected, dropped, errors]
      properties:
        number: { type: integer, description: 'Counts the messages of the device since the start' }
        t: { type: integer }
        topic: { type: string }
        payload: { type: string, description: 'Its beginning' }
        payload_hex: { type: string, description: 'In place of a payload that is not text' }
        bytes: { type: integer }
        retained: { type: boolean }
        stored: { type: integer }
        readings: { type: array, items: { $ref: '#/components/schemas/MessageReading' } }
        rejected: { type: object, additionalProperties: { type: integer } }
        dropped: { type: object, additionalProperties: { type: integer } }
        errors: { type: array, items: { type: string } }
    MessageReading:
      type: object
      required: [metric, unit, value, t, quality]
      properties:
        metric: { type: string }
        unit: { type: [string, 'null'] }
        value: { type: [number, boolean, string] }
        t: { type: integer }
        quality: { type: string }
    Notifier:
      type: object
      required: [name, kind, subscription]
      properties:
        name: { type: string }
        kind: { type: string }
        subscription: { type: [string, 'null'], description: 'The address at which a phone can subscribe' }
    NotifierTest:
      type: object
      required: [name, failure]
      properties:
        name: { type: string }
        failure: { type: [string, 'null'], description: 'Null if the message was accepted' }
    Outcome:
      type: object
      required: [id, device, verb, argument, state, reason, gateway]
      properties:
        id: { type: string }
        device: { type: string }
        verb: { type: string }
        argument: { type: [string, 'null'] }
        state: { type: string, description: 'done, failed, expired, unknown or invalid' }
        reason: { type: [string, 'null'] }
        gateway: { type: [string, 'null'] }
    Peer:
      type: object
      required: [name, node, address, state, since_s, incarnation, start, protocol]
      properties:
        name: { type: string }
        node: { type: string }
        address: { type: string }
        state: { enum: ['alive', 'suspect', 'dead', 'left'] }
        since_s: { type: integer, description: 'The time in that state' }
        incarnation: { type: integer }
        start: { type: string, description: 'Identifies one run of its process' }
        protocol: { type: string }
        durable: { type: boolean, description: 'Like the next three, missing until the peer has reported it' }
        pending: { type: integer }
        held: { type: integer }
        under_replicated: { type: integer }
    Probe:
      type: object
      required: [device, series, id, present]
      properties:
        device: { type: string }
        series: { type: string, description: 'The part of its metrics before the dot' }
        id: { type: [string, 'null'], description: 'Null if the series has no probe' }
        present: { type: boolean, description: 'The device''s last list of probes had it' }
    Relays:
      type: object
      required: [takes_part, relays]
      properties:
        takes_part: { type: boolean }
        relays: { type: array, items: { $ref: '#/components/schemas/RelaysRelay' } }
    RelaysInput:
      type: object
      required: [rule, series, value, unit, t]
      properties:
        rule: { type: string }
        series: { type: string }
        value: { type: [number, 'null'] }
        state: { type: string, description: 'The name of the state, if the value is not a number' }
        unit: { type: [string, 'null'] }
        t: { type: integer, description: 'When the value was last known to hold' }
    RelaysRelay:
      type: object
      required: [device, gateway, reported, wanted, reason, obstacle, protection, failed, override_until_t, timer, timer_s, inputs]
      properties:
        device: { type: string }
        gateway: { type: string, description: 'The one that switches it' }
        reported: { anyOf: [{ enum: ['on', 'off'] }, { type: 'null' }] }
        wanted: { anyOf: [{ enum: ['on', 'off'] }, { type: 'null' }] }
        reason: { type: [string, 'null'], description: 'Who wants that state' }
        obstacle: { type: [string, 'null'], description: 'Why it is not confirmed' }
        protection: { type: [string, 'null'], description: 'Why a protection keeps it off' }
        failed: { type: boolean, description: 'It has a failure that a person can reset' }
        override_until_t: { type: [integer, 'null'] }
        timer: { anyOf: [{ enum: ['covey', 'own', 'unsupported'] }, { type: 'null' }], description: 'Who sets its dead man''s timer. Null or unsupported: it stays on without a gateway' }
        timer_s: { type: [number, 'null'], description: 'The length of the timer that Covey sets' }
        inputs: { type: array, items: { $ref: '#/components/schemas/RelaysInput' }, description: 'Up to 16 values of its controls, protections and alarms' }
    Reload:
      type: object
      required: [waiting]
      properties:
        waiting: { type: array, items: { type: string }, description: 'The changes that need a restart' }
    Repair:
      type: object
      required: [state, segments, segments_read, bytes, damaged, unanswered, restored, missing, reason]
      properties:
        state: { enum: ['reading', 'waiting', 'done', 'ended'] }
        segments: { type: integer }
        segments_read: { type: integer }
        bytes: { type: integer }
        damaged: { type: integer }
        unanswered: { type: integer, description: 'Segments that the disk could not read' }
        restored: { type: integer, description: 'Own readings that peers have restored since the order' }
        missing: { type: integer, description: 'Own readings that are damaged and not restored' }
        reason: { type: [string, 'null'], description: 'Why it has ended early' }
    Report:
      type: object
      required: [title, month, notes, tables, summary]
      properties:
        title: { type: string }
        month: { type: string }
        notes: { type: array, items: { type: string } }
        tables: { type: array, items: { $ref: '#/components/schemas/ReportTable' }, description: 'The alarms, and then the days of each series' }
        summary: { type: array, items: { $ref: '#/components/schemas/ReportTable' }, description: 'For the first page: the meters, the extremes and the corrections' }
    ReportTable:
      type: object
      required: [title, columns, rows, total, shown]
      properties:
        title: { type: string }
        columns: { type: array, items: { type: string } }
        rows: { type: array, items: { type: array, items: { type: [number, boolean, string, 'null'] } }, description: 'A number that is not known is null' }
        total: { type: array, items: { type: [number, boolean, string, 'null'] }, description: 'The row for the whole month; empty if there is none' }
        shown: { type: array, items: { type: integer }, description: 'The indexes of the columns that people see, in their order' }
        plain_title: { type: string, description: 'What people see instead of title' }
        plain_columns: { type: array, items: { type: string }, description: 'What people see instead of columns' }
        device: { type: string, description: 'Of a table with the days of one series' }
        metric: { type: string }
    Resend:
      type: object
      required: [state, sent, refused, missing, reason, last_error]
      properties:
        state: { enum: ['running', 'done', 'failed'] }
        sent: { type: integer }
        refused: { type: integer }
        missing: { type: integer, description: 'Refused readings that are no longer in the ring' }
        reason: { type: [string, 'null'], description: 'Why it has failed, or why the last reading was refused' }
        last_error: { type: [string, 'null'], description: 'Why the last attempt has failed, while it is repeated' }
    Retirement:
      type: object
      required: [device, t, successor]
      properties:
        device: { type: string }
        t: { type: integer }
        successor: { type: [string, 'null'] }
        by: { type: string, description: 'The phone that has ordered it' }
        notes: { type: array, items: { type: string }, description: 'In the answer to PUT: the alarms that end, and what is left to do' }
    Ring:
      type: object
      required: [gateway, node, bytes, segment_bytes, readings, copies, blocks, bytes_per_reading, oldest_t, newest_t, segments, logs, recovery, repair, index, statistics]
      properties:
        gateway: { type: string }
        node: { type: string }
        bytes: { type: integer }
        segment_bytes: { type: integer }
        readings: { type: integer }
        copies: { type: integer }
        blocks: { type: integer }
        bytes_per_reading: { type: [number, 'null'] }
        oldest_t: { type: [integer, 'null'] }
        newest_t: { type: [integer, 'null'] }
        segments: { type: array, items: { $ref: '#/components/schemas/RingSegments' } }
        logs: { type: array, items: { $ref: '#/components/schemas/RingLog' } }
        recovery: { type: array, items: { type: string }, description: 'The findings of the start' }
        repair: { anyOf: [{ $ref: '#/components/schemas/Repair' }, { type: 'null' }], description: 'Null if none was ordered since the start' }
        index: { anyOf: [{ $ref: '#/components/schemas/RingIndex' }, { type: 'null' }] }
        statistics: { anyOf: [{ $ref: '#/components/schemas/Statistics' }, { type: 'null' }] }
    RingGap:
      type: object
      required: [first, end, reason]
      properties:
        first: { type: integer }
        end: { type: integer }
        reason: { enum: ['evicted', 'damaged', 'uploaded'] }
    RingIndex:
      type: object
      required: [files, bytes, readings, written_bytes, damaged_files]
      properties:
        files: { type: integer }
        bytes: { type: integer }
        readings: { type: integer }
        written_bytes: { type: integer }
        damaged_files: { type: integer }
    RingLog:
      type: object
      required: [log, gateway, node, own, closed, readings, end, oldest_t, newest_t, held, gaps]
      properties:
        log: { type: string }
        gateway: { type: string }
        node: { type: string }
        own: { type: boolean }
        closed: { type: boolean }
        readings: { type: integer }
        end: { type: integer }
        oldest_t: { type: [integer, 'null'] }
        newest_t: { type: [integer, 'null'] }
        held: { type: array, items: { type: array, items: { type: integer } }, description: 'Ranges of offsets, each with its first one and its end' }
        gaps: { type: array, items: { $ref: '#/components/schemas/RingGap' } }
    RingSegments:
      type: object
      required: [kind, state, count, readings]
      properties:
        kind: { type: [string, 'null'], description: 'hot or cold' }
        state: { type: string }
        count: { type: integer }
        readings: { type: integer }
    Rules:
      type: object
      required: [alarms, controls, commands, notifiers, adjustments]
      properties:
        alarms: { type: array, items: { $ref: '#/components/schemas/RulesAlarm' } }
        controls: { type: array, items: { $ref: '#/components/schemas/RulesControl' } }
        commands: { type: array, items: { type: string }, description: 'The devices that accept commands' }
        notifiers: { type: array, items: { type: string } }
        adjustments: { type: array, items: { $ref: '#/components/schemas/RulesAdjustment' } }
    RulesAdjustable:
      type: object
      required: [limits, lowest, highest, schedule, shortest_s, longest_s]
      properties:
        limits: { type: array, items: { type: string } }
        lowest: { type: [number, 'null'] }
        highest: { type: [number, 'null'] }
        schedule: { type: boolean }
        shortest_s: { type: [integer, 'null'] }
        longest_s: { type: [integer, 'null'] }
    RulesAdjustment:
      type: object
      required: [key, by, t, is_new_alarm, fault, text, file]
      properties:
        key: { type: string }
        by: { type: [string, 'null'] }
        t: { type: integer }
        is_new_alarm: { type: boolean }
        fault: { type: [string, 'null'] }
        text: { type: string }
        file: { $ref: '#/components/schemas/RulesFileValues', description: 'What holds without the adjustment' }
    RulesAlarm:
      type: object
      required: [name, series, above, below, except, silent_s, aggregate, severity, schedule, next_t, adjustable]
      properties:
        name: { type: string }
        series: { type: string }
        above: { type: [number, 'null'] }
        below: { type: [number, 'null'] }
        is: { type: string, description: 'The state that begins it, in place of limits' }
        except: { type: array, items: { type: string } }
        silent_s: { type: [integer, 'null'] }
        aggregate: { type: [string, 'null'] }
        severity: { type: string }
        schedule: { type: array, items: { type: string } }
        next_t: { type: [integer, 'null'] }
        adjustable: { $ref: '#/components/schemas/RulesAdjustable' }
    RulesControl:
      type: object
      required: [name, device, devices, series, scheduled, schedule, next_t, adjustable, limits]
      properties:
        name: { type: string }
        device: { type: [string, 'null'], description: 'The first of its devices' }
        devices: { type: array, items: { type: string } }
        series: { type: [string, 'null'] }
        scheduled: { type: boolean }
        schedule: { type: array, items: { type: string } }
        next_t: { type: [integer, 'null'] }
        adjustable: { $ref: '#/components/schemas/RulesAdjustable' }
        limits: { type: array, items: { $ref: '#/components/schemas/RulesLimit' } }
        on_when: { type: string, description: 'The state in which its relay is on, in place of limits' }
    RulesFileValues:
      type: object
      required: [limits, schedule]
      properties:
        limits: { type: object, additionalProperties: { type: number } }
        schedule: { type: array, items: { type: string } }
    RulesLimit:
      type: object
      required: [name, value, bucket, key]
      properties:
        name: { type: string }
        value: { type: [number, 'null'] }
        bucket: { type: [string, 'null'], description: 'Set if the value is in a bucket' }
        key: { type: [string, 'null'] }
    Session:
      type: object
      required: [role, token, name, now_t]
      properties:
        role: { enum: ['read', 'control'] }
        token: { enum: ['valid', 'wrong', 'none'], description: 'A listener without a read token answers with any' }
        name: { type: [string, 'null'], description: 'That of the phone whose token it is' }
        now_t: { type: integer }
    Setup:
      type: object
      required: [version, can_undo, forms, entries, heard_relays, brokers, notes]
      properties:
        version: { type: string, description: 'The version of the site file, which each change must name; empty without one' }
        can_undo: { type: boolean }
        forms: { type: array, items: { $ref: '#/components/schemas/SetupForm' } }
        entries: { type: array, items: { $ref: '#/components/schemas/SetupEntry' } }
        heard_relays: { type: array, items: { $ref: '#/components/schemas/SetupRelay' }, description: 'The relays that can be added' }
        brokers: { type: array, items: { type: string } }
        notes: { type: array, items: { type: string }, description: 'The warnings about the entry that was just saved' }
    SetupEntry:
      type: object
      required: [section, name, form, values, obstacle]
      properties:
        section: { type: string }
        name: { type: string }
        form: { type: [string, 'null'], description: 'Null if it cannot be changed here' }
        values: { type: object, additionalProperties: { type: string }, description: 'Those in effect. A secret is empty, and a URL has only its server, or ntfy''s topic' }
        obstacle: { type: [string, 'null'], description: 'Why it cannot be changed here' }
    SetupField:
      type: object
      required: [key, label, input, need, help, suggestions]
      properties:
        key: { type: string }
        label: { type: string }
        input: { type: string, description: 'text, number, duration, choice, name, series, state, relay, notifier, broker, new-relay, url or secret' }
        need: { type: string, description: 'required, optional or advanced' }
        help: { type: string }
        unset: { type: string, description: 'What holds without the key' }
        initial: { type: string, description: 'For a new entry' }
        suggestions: { type: array, items: { type: string } }
    SetupForm:
      type: object
      required: [id, section, title, fields]
      properties:
        id: { type: string }
        section: { type: string }
        title: { type: string }
        fields: { type: array, items: { $ref: '#/components/schemas/SetupField' } }
    SetupRelay:
      type: object
      required: [id, dialect]
      properties:
        id: { type: string }
        dialect: { type: string }
    Site:
      type: object
      required: [is_site, name, address, address_holders, address_awaits_packet, needs_setup, setting_up, on_trial, withdrawn, withdrawn_because, address_moved_t, versions, gateways, duties]
      properties:
        is_site: { type: boolean }
        name: { type: [string, 'null'] }
        address: { type: [string, 'null'] }
        address_holders: { type: array, items: { type: string } }
        address_ready: { type: array, items: { type: string }, description: 'The gateways that could have the virtual IP' }
        address_awaits_packet: { type: boolean, description: 'This board has no peer and has received no packet. It takes the virtual IP with the first' }
        needs_setup: { type: boolean, description: 'mosquitto and keepalived of this board do not have the present settings' }
        setting_up: { type: boolean, description: 'The board is updating them' }
        on_trial: { type: [string, 'null'], description: 'The version that runs here before the other gateways get it' }
        withdrawn: { type: [string, 'null'], description: 'The last version, if it has failed that trial' }
        withdrawn_because: { type: [string, 'null'] }
        address_moved_t: { type: [integer, 'null'] }
        versions: { type: array, items: { $ref: '#/components/schemas/SiteVersion' }, description: 'The newest first' }
        gateways: { type: array, items: { $ref: '#/components/schemas/SiteGateway' }, description: 'This one first' }
        duties: { type: array, items: { $ref: '#/components/schemas/SiteDuty' } }
    SiteDuty:
      type: object
      required: [name, holders]
      properties:
        name: { type: string }
        holders: { type: array, items: { type: string } }
    SiteFile:
      type: object
      required: [version, text, files]
      properties:
        version: { type: string }
        text: { type: string }
        files: { type: array, items: { type: string }, description: 'The names of the files that came with it' }
    SiteGateway:
      type: object
      required: [name, state, version, newest, fault]
      properties:
        name: { type: string }
        state: { enum: ['alive', 'away'] }
        version: { type: [string, 'null'], description: 'The site file in use' }
        newest: { type: [string, 'null'], description: 'The newest that it has' }
        fault: { type: [string, 'null'], description: 'Why it does not use that' }
    SiteVersion:
      type: object
      required: [version, author, t, set_aside]
      properties:
        version: { type: string }
        author: { type: string }
        t: { type: integer }
        set_aside: { type: boolean }
    Statistics:
      type: object
      required: [series, bytes, oldest_t, backlog, missed, written_bytes]
      properties:
        series: { type: integer }
        bytes: { type: integer, description: 'On the disk, without the overhead of SQLite' }
        oldest_t: { type: [integer, 'null'] }
        backlog: { type: integer, description: 'Readings that are not summarized yet' }
        missed: { type: integer, description: 'Readings that left the ring before that, since the start' }
        written_bytes: { type: integer, description: 'Since the start' }
    Status:
      type: object
      required: [gateway, node, version, health, reasons, conditions, uptime_s, crashes, power_cuts, configuration, ledger, tree, ring, uploads, brokers, peers, covey, state, commands, alarms, holdings, stale_devices]
      properties:
        gateway: { type: string }
        node: { type: string }
        version: { type: string }
        health: { enum: ['ok', 'degraded', 'failed'] }
        reasons: { type: array, items: { type: string }, description: 'Why the health is not ok' }
        conditions: { type: array, items: { $ref: '#/components/schemas/Condition' }, description: 'What needs attention, the most severe first' }
        uptime_s: { type: integer }
        crashes: { type: integer }
        power_cuts: { type: integer }
        configuration: { $ref: '#/components/schemas/StatusConfiguration' }
        ledger: { $ref: '#/components/schemas/Ledger' }
        tree: { $ref: '#/components/schemas/Tree' }
        ring: { $ref: '#/components/schemas/StatusRing' }
        uploads: { type: array, items: { $ref: '#/components/schemas/Upload' } }
        brokers: { type: array, items: { $ref: '#/components/schemas/Broker' } }
        peers: { type: array, items: { $ref: '#/components/schemas/Peer' } }
        covey: { anyOf: [{ $ref: '#/components/schemas/Cluster' }, { type: 'null' }], description: 'Null without a cluster' }
        state: { type: array, items: { $ref: '#/components/schemas/Bucket' } }
        commands: { type: object, additionalProperties: { type: integer }, description: 'The commands that this gateway has accepted, by their final states' }
        alarms: { type: array, items: { $ref: '#/components/schemas/Alarm' } }
        holdings: { type: object, additionalProperties: { $ref: '#/components/schemas/StatusHolding' }, description: 'By node id' }
        stale_devices: { $ref: '#/components/schemas/StatusStaleDevices', description: 'Devices that are silent for longer than their expected_interval' }
    StatusConfiguration:
      type: object
      required: [since_t, faults, waits_for_restart, advice]
      properties:
        since_t: { type: integer }
        faults: { type: array, items: { type: string }, description: 'Why the last reload has changed nothing' }
        waits_for_restart: { type: array, items: { type: string } }
        advice: { type: array, items: { type: string }, description: 'Settings outside Covey that are recommended' }
    StatusDownsampling:
      type: object
      required: [window_s, segments, readings_taken, readings_given]
      properties:
        window_s: { type: number }
        segments: { type: integer }
        readings_taken: { type: integer, description: 'The readings that were replaced' }
        readings_given: { type: integer, description: 'The summaries that replace them' }
    StatusHolding:
      type: object
      required: [readings, pending]
      properties:
        readings: { type: integer }
        pending: { type: integer, description: 'Those that a required upload lacks' }
    StatusRetiredSegment:
      type: object
      required: [segment, reason]
      properties:
        segment: { type: integer }
        reason: { type: string }
    StatusRing:
      type: object
      required: [segments, free, hot, cold, bytes_written, commits, readings_stored, readings, bytes_per_reading, damaged, restored, lost, scrub, expired, pending_percent, downsampling, set_aside, retired, retired_segments, memory_only, oldest_t, recovery, wear]
      properties:
        segments: { type: integer }
        free: { type: integer }
        hot: { type: integer }
        cold: { type: integer }
        bytes_written: { type: integer }
        commits: { type: integer }
        readings_stored: { type: integer }
        readings: { type: integer, description: 'Those on the disk, with the copies for peers' }
        bytes_per_reading: { type: [number, 'null'] }
        damaged: { type: integer, description: 'Readings that were found damaged since the start' }
        restored: { type: integer, description: 'Own ones among them that peers have restored' }
        lost: { type: integer, description: 'Own readings that are damaged and not restored' }
        scrub: { anyOf: [{ $ref: '#/components/schemas/StatusScrub' }, { type: 'null' }], description: 'Null if the ring is not scrubbed' }
        expired: { type: integer, description: 'The readings that keep has removed since the start' }
        pending_percent: { type: integer, description: 'The share of the ring that is not uploaded yet' }
        downsampling: { anyOf: [{ $ref: '#/components/schemas/StatusDownsampling' }, { type: 'null' }] }
        set_aside: { type: integer }
        retired: { type: integer }
        retired_segments: { type: array, items: { $ref: '#/components/schemas/StatusRetiredSegment' } }
        memory_only: { type: boolean }
        oldest_t: { type: [integer, 'null'] }
        recovery: { type: array, items: { type: string }, description: 'The findings of the start' }
        wear: { $ref: '#/components/schemas/StatusWear' }
    StatusScrub:
      type: object
      required: [interval_s, passes, segments, bytes, damaged]
      properties:
        interval_s: { type: number }
        passes: { type: integer }
        segments: { type: integer }
        bytes: { type: integer }
        damaged: { type: integer }
    StatusStaleDevices:
      type: object
      required: [count, first]
      properties:
        count: { type: integer }
        first: { type: array, items: { type: string }, description: 'The names of the first five' }
    StatusWear:
      type: object
      required: [bytes, syncs, running_s, bytes_per_day, card_bytes_per_day, card_endurance_bytes, card_years]
      properties:
        bytes: { type: integer }
        syncs: { type: integer }
        running_s: { type: integer }
        bytes_per_day: { type: [number, 'null'], description: 'Those of the ring' }
        card_bytes_per_day: { type: [number, 'null'], description: 'With the file system and other programs' }
        card_endurance_bytes: { type: [integer, 'null'] }
        card_years: { type: [number, 'null'] }
    Tree:
      type: object
      required: [id, kind, state, state_ms, restarts, stuck, abandoned, last_failure]
      properties:
        id: { type: string }
        kind: { type: string }
        strategy: { type: string, description: 'Of a supervisor that runs' }
        state: { type: string }
        state_ms: { type: integer }
        restarts: { type: integer }
        stuck: { type: integer, description: 'Runs that were cancelled as they were silent' }
        abandoned: { type: integer, description: 'Runs that did not end in time' }
        last_failure: { type: [string, 'null'] }
        children: { type: array, items: { $ref: '#/components/schemas/Tree' }, description: 'Of a supervisor' }
    Upload:
      type: object
      required: [name, state, required, stored, uploaded, pending, refused, evicted, damaged, fresh, back_fill, fresh_lag_s, in_flight, request_limit, failures, last_error, retry_in_s, reason, relayed, relayed_by, bytes, bytes_per_month, bytes_this_month, resent, resend, refusals, refused_readings]
      properties:
        name: { type: string }
        state: { type: string, description: 'ok, down or probing' }
        required: { type: boolean }
        stored: { type: integer }
        uploaded: { type: integer }
        pending: { type: integer }
        refused: { type: integer }
        evicted: { type: object, additionalProperties: { type: integer } }
        damaged: { type: integer }
        fresh: { type: integer }
        back_fill: { type: integer }
        fresh_lag_s: { type: [number, 'null'] }
        in_flight: { type: integer }
        request_limit: { type: integer, description: 'The most readings in the next request' }
        failures: { type: integer }
        last_error: { type: [string, 'null'] }
        retry_in_s: { type: [number, 'null'] }
        reason: { type: [string, 'null'], description: 'Why pending readings are not sent' }
        relayed: { type: array, items: { $ref: '#/components/schemas/UploadRelayedLog' }, description: 'Logs of other gateways that this one uploads' }
        relayed_by: { type: array, items: { $ref: '#/components/schemas/UploadRelayedLog' }, description: 'Logs of this gateway that others upload' }
        bytes: { type: [integer, 'null'], description: 'On the network since the start, if the sink counts them' }
        bytes_per_month: { type: [integer, 'null'] }
        bytes_this_month: { type: [integer, 'null'], description: 'Only with a monthly_budget' }
        resent: { type: integer }
        resend: { anyOf: [{ $ref: '#/components/schemas/Resend' }, { type: 'null' }], description: 'The last order to send readings again' }
        refusals: { type: array, items: { $ref: '#/components/schemas/UploadRefusedSeries' }, description: 'Refused readings that wait for a person' }
        refused_readings: { type: array, items: { $ref: '#/components/schemas/UploadRefusedReading' } }
    UploadCounts:
      type: object
      required: [stored, uploaded, pending, refused, evicted, damaged]
      properties:
        stored: { type: integer }
        uploaded: { type: integer }
        pending: { type: integer }
        refused: { type: integer }
        evicted: { type: object, additionalProperties: { type: integer } }
        damaged: { type: integer }
    UploadRefusedReading:
      type: object
      required: [log, offset, reason]
      properties:
        log: { type: string }
        offset: { type: integer }
        reason: { type: string }
    UploadRefusedSeries:
      type: object
      required: [device, metric, count, first_t, last_t, reason]
      properties:
        device: { type: [string, 'null'], description: 'Null for several series' }
        metric: { type: [string, 'null'] }
        count: { type: integer }
        first_t: { type: integer }
        last_t: { type: integer }
        reason: { type: string }
    UploadRelayedLog:
      type: object
      required: [node, gateway, log, pending]
      properties:
        node: { type: string }
        gateway: { type: string }
        log: { type: string }
        pending: { type: integer }
    UploadTest:
      type: object
      required: [failure]
      properties:
        failure: { type: [string, 'null'], description: 'Null for success' }
    Version:
      type: object
      required: [version]
      properties:
        version: { type: string }
    Web:
      type: object
      required: [open, certificate, phones]
      properties:
        open: { type: boolean }
        certificate: { type: [string, 'null'], description: 'DER, in hexadecimal digits' }
        phones: { type: array, items: { $ref: '#/components/schemas/WebPhone' }, description: 'Those with a token of their own' }
    WebPhone:
      type: object
      required: [name, role]
      properties:
        name: { type: string }
        role: { type: string }
    WebTokens:
      type: object
      required: [open, certificate, phones, is_new, host, port, is_site_address, public_url, read_token, control_token, phone_token, fingerprint, expires_t]
      properties:
        open: { type: boolean }
        certificate: { type: [string, 'null'], description: 'DER, in hexadecimal digits' }
        phones: { type: array, items: { $ref: '#/components/schemas/WebPhone' }, description: 'Those with a token of their own' }
        is_new: { type: boolean }
        host: { type: string }
        port: { type: integer }
        is_site_address: { type: boolean }
        public_url: { type: [string, 'null'] }
        read_token: { type: string }
        control_token: { type: string }
        phone_token: { type: [string, 'null'] }
        setup_token: { type: string, description: 'Only this gateway accepts it, for an hour' }
        fingerprint: { type: string, description: 'SHA-256 of the certificate' }
        expires_t: { type: [integer, 'null'] }
