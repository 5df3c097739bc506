import COpenSSL

/// Calls `read` until it finds no further block. Throws if a block cannot be read.
func readPEM(_ text: String, _ read: (OpaquePointer?) -> Bool) throws(TLSError) {
    let bio = bioWithCopy(of: text)
    defer { BIO_free(bio) }
    ERR_clear_error()
    while read(bio) {}
    // OpenSSL reports the end of a text with this error.
    guard ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE else {
        throw .last("a block that cannot be read")
    }
    ERR_clear_error()
}

/// Copies the text, because `BIO_new_mem_buf` would keep a pointer to it that is valid only during that call.
func bioWithCopy(of text: String) -> OpaquePointer? {
    let bio = BIO_new(BIO_s_mem())
    BIO_write(bio, text, Int32(clamping: text.utf8.count))
    return bio
}
