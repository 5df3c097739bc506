// The answers of the gateway under the names that the page uses, for the type checker. This file is not served.
// `make lint-scripts` makes the namespace API from Documentation/Reference/openapi.yaml. Times are Unix milliseconds.

/** @typedef {Record<string, number>} Counts */
/** @typedef {API.Session} Session */
/**
 * @typedef {{device: string, metric: string, gateway: string, node?: string, unit?: string, t: number, value: number | boolean | string,
 *   quality: string, state?: string, log?: string, offset?: number, history?: number[], interval_ms?: number, retained?: boolean,
 *   site?: string, ended_t?: number, receivedAt?: number}} Reading
 */
/** @typedef {API.Meaning} Meaning */
/** @typedef {API.ChartStep} Step */
/** @typedef {API.Condition} Condition */
/** @typedef {API.Peer} Peer */
/** @typedef {API.Upload} Upload */
/** @typedef {API.Tree} Part */
/** @typedef {API.Status} Status */
/** @typedef {API.Alarm & Partial<API.AlarmsAlarm>} Alarm */
/** @typedef {API.Alarms} Alarms */
/** @typedef {API.AlarmHistoryEvent} AlarmEvent */
/** @typedef {API.RelaysInput} RelayInput */
/** @typedef {API.RelaysRelay} Relay */
/** @typedef {API.RulesLimit} Limit */
/** @typedef {API.RulesControl} Control */
/** @typedef {API.RulesAlarm} AlarmRule */
/** @typedef {Pick<Control, "schedule" | "next_t" | "adjustable">} Adjustable */
/** @typedef {API.RulesAdjustment} Adjustment */
/** @typedef {API.Rules} Rules */
/** @typedef {API.Gateway} Gateway */
/** @typedef {API.Site} Site */
/** @typedef {API.Device} DeviceCounts */
/** @typedef {API.Message} RawMessage */
/** @typedef {{bucket: string, key: string, value: unknown}} Entry */
