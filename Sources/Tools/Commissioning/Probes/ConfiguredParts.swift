/// A client id that no other client has, within the 23 characters that every broker accepts.
package func probeClientID() -> String { "covey-probe-" + String(UInt32.random(in: .min ... .max), radix: 16) }
