import Glibc
import Model
package import Posix

/// The first line of a C string.
package func text(_ characters: UnsafePointer<CChar>?) -> String {
    characters.map { String(String(cString: $0).prefix { !$0.isNewline }) } ?? ""
}

/// The first line of a file.
package func password(in path: String) throws(SystemError) -> String {
    guard let line = SavedText.firstLine(try File.read(path, limit: 4096)) else {
        throw SystemError("read", path, number: EILSEQ)
    }
    return line
}
