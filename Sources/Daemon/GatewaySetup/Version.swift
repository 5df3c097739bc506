/// The version in `covey version`, in the status, and in announcements. CONTRIBUTING.md says how it changes.
package let programVersion = "0.6.0"
