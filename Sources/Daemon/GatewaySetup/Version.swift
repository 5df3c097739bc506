/// The version in `covey version`, in the status, and in announcements.
package let programVersion = "0.1.0"
