package import Model

/// `/v1/report`. It has all its words, so that the page and `covey report` show the same.
package struct ReportDocument: Document {
    package struct Table: Document {
        package var title = ""
        package var columns: [String] = []
        package var rows: [[Value?]] = []
        package var total: [Value?] = []

        package init() {}

        package mutating func declare(_ member: inout Members) {
            member("title", &title)
            member("columns", &columns)
            member("rows", &rows, "A number that is not known is null")
            member("total", &total, "The row for the whole month; empty if there is none")
        }
    }

    package var title = ""
    package var month = ""
    package var notes: [String] = []
    package var tables: [Table] = []

    package init() {}

    package mutating func declare(_ member: inout Members) {
        member("title", &title)
        member("month", &month)
        member("notes", &notes)
        member("tables", &tables)
    }
}
