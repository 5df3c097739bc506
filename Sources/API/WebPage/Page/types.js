// The answers of the gateway as far as the page uses them, for the type checker. This file is not served.
// Documentation/Reference/openapi.yaml describes them. Times are Unix milliseconds.

/** @typedef {Record<string, number>} Counts */
/** @typedef {{role: "read" | "control", token: "valid" | "wrong" | "none", name: string | null, now_t: number}} Session */
/**
 * @typedef {{device: string, metric: string, gateway: string, node?: string, unit?: string, t: number, value: number | boolean | string,
 *   quality: string, log?: string, offset?: number, history?: number[], interval_ms?: number, retained?: boolean,
 *   ended_t?: number, receivedAt?: number}} Reading
 */
/**
 * @typedef {{device: string, metric: string, kind: string, quantity: string | null, unit: string | null, device_name: string | null, name: string | null,
 *   role: "main" | "other" | "diagnostic", max_hold_s: number | null}} Meaning
 */
/**
 * @typedef {{t: number, end_t: number, device?: string, metric?: string, unit?: string, average?: number | null, lowest?: number | null,
 *   highest?: number | null, count?: number, max?: number | null, increase?: number | null, time_on?: number | null}} WindowRow
 */
/** @typedef {{code: string, severity: string, subject: string, text: string, remedy: string, since_t: number, peer: string | null}} Condition */
/** @typedef {{name: string, node: string, address: string, state: string, since_s: number}} Peer */
/**
 * @typedef {{name: string, state: string, uploaded: number, pending: number, refused: number, damaged: number, evicted: Counts,
 *   last_error: string | null}} Upload
 */
/** @typedef {{id: string, state: string, restarts: number, last_failure?: string, children?: Part[]}} Part */
/**
 * @typedef {object} Status
 * @property {string} gateway
 * @property {string} node
 * @property {string} version
 * @property {string} health
 * @property {number} uptime_s
 * @property {Condition[]} conditions
 * @property {Peer[]} peers
 * @property {Upload[]} uploads
 * @property {{name: string, state: string, received: number, error?: string}[]} brokers
 * @property {{name: string, gateway: string, since_t: number}[]} alarms
 * @property {{name: string, available: boolean}[]} state
 * @property {{received: number, stored: number, duplicate: number, rejected: Counts, dropped: Counts}} ledger
 * @property {{pending_percent: number, lost: number, wear: {bytes?: number, bytes_per_day?: number, card_years?: number}}} ring
 * @property {{copies_wanted: number, under_replicated: {readings: number}, lacking_gateways: number} | null} covey
 * @property {Record<string, {readings: number, pending: number} | undefined>} holdings
 */
/**
 * @typedef {{name: string, gateway: string, since_t: number, alarm?: string, series?: string, severity?: string, text?: string,
 *   value?: number | null, unit?: string | null, limit?: number | null, acknowledged_t?: number | null, silenced?: boolean}} Alarm
 */
/** @typedef {{alarms: Alarm[], silences: {pattern: string, until_t: number}[]}} Alarms */
/** @typedef {{t: number, gateway: string, state: string, alarm: string, series: string, text: string}} AlarmEvent */
/** @typedef {{rule: string, series: string, value: number | null, unit: string | null, t: number}} RelayInput */
/**
 * @typedef {{device: string, gateway: string, reported: string | null, wanted: string | null, reason: string | null,
 *   obstacle: string | null, protection: string | null, failed: boolean, override_until_t: number | null, inputs: RelayInput[]}} Relay
 */
/** @typedef {{name: string, value: number | null, bucket: string | null, key: string | null}} Limit */
/**
 * @typedef {{schedule: string[], next_t: number | null, adjustable: {limits: string[], lowest: number | null, highest: number | null,
 *   schedule: boolean, shortest_s: number | null, longest_s: number | null}}} Adjustable
 */
/** @typedef {Adjustable & {name: string, devices: string[], series: string | null, scheduled: boolean, limits: Limit[]}} Control */
/**
 * @typedef {Adjustable & {name: string, series: string, except: string[], above: number | null, below: number | null,
 *   aggregate: string | null}} AlarmRule
 */
/**
 * @typedef {{key: string, by: string | null, t: number, is_new_alarm: boolean, fault: string | null, text: string,
 *   file: {limits: Record<string, number | undefined>, schedule: string[]}}} Adjustment
 */
/** @typedef {{alarms: AlarmRule[], controls: Control[], commands: string[], notifiers: string[], adjustments: Adjustment[]}} Rules */
/**
 * @typedef {{name: string, is_self: boolean, state: string, host: string | null, web_port: number | null, answered: boolean, public_url?: string | null,
 *   history_days: number | null, capacity_days: number | null, outage_days: number | null}} Gateway
 */
/** @typedef {{name: string | null, address: string | null, address_holders: string[], duties: {name: string, holders: string[]}[]}} Site */
/**
 * @typedef {{id: string, driver: string, state: string, received: number, stored: number, rejected: Counts, dropped: Counts,
 *   taken_by: string | null, last_error: string | null}} DeviceCounts
 */
/**
 * @typedef {{number: number, t: number, topic: string, payload?: string, payload_hex?: string, bytes: number, retained: boolean,
 *   stored: number, rejected: Counts, dropped: Counts, errors: string[]}} RawMessage
 */
/** @typedef {{bucket: string, key: string, value: unknown}} Entry */
