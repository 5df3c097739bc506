import APIDocuments
import Model
import Testing

@Suite struct DocumentTests {
    @Test func `a member without a value is null, unless it is declared as sometimes missing`() {
        let tree = TreeDocument { $0.id = "a \"b\"" }
        #expect(
            String(decoding: tree.json, as: UTF8.self)
                == #"{"id":"a \"b\"","kind":"","state":"","state_ms":0,"restarts":0,"stuck":0,"abandoned":0,"last_failure":null}"#
        )
    }

    @Test func `the document of another version may lack members, and have unknown ones`() throws {
        let status = try StatusDocument(parsing: #"{"health":"ok","brokers":[{"name":"b","new":1}],"new":{}}"#.utf8)
        #expect(status.health == .ok)
        #expect(status.brokers.map(\.name) == ["b"])
        #expect(status.brokers[0].stamps == nil)
    }

    @Test(arguments: [
        ("[]", "the answer is not an object"), ("{}", "`health` in the answer is not a value"),
        (#"{"health":"well"}"#, "`health` in the answer is not one of ok, degraded, failed"),
        (#"{"health":"ok","ledger":{"stored":"5"}}"#, "`ledger.stored` in the answer is not a whole number"),
    ])
    func `a member of the wrong type is named, and never replaced by a guess`(text: String, message: String) {
        let error = #expect(throws: DocumentError.self) { try StatusDocument(parsing: text.utf8) }
        #expect(error?.description == message)
    }

    /// Two members that share a property by mistake would read back with one value.
    @Test func `each member of each document reads back`() throws {
        for type in allDocuments {
            var count = 0
            let json = sample(of: .document(type), depth: 0, &count)
            #expect(JSONValue(try type.init(reading: json).json) == json, "\(type)")
        }
    }

    /// A value in which all texts and numbers differ.
    private func sample(of schema: Schema, depth: Int, _ count: inout Int) -> JSONValue {
        count += 1
        switch schema {
        case .flag: return .flag(count.isMultiple(of: 2))
        case .integer, .number: return .number(String(count))
        case .text: return .text("text \(count)")
        case .null: return .null
        case .words(let words): return .text(words[count % words.count])
        case .array(let element): return .array(depth > 6 ? [] : [sample(of: element, depth: depth + 1, &count)])
        case .map(let value): return .object([.init(name: "name", value: sample(of: value, depth: depth + 1, &count))])
        case .anyOf(let choices): return sample(of: choices[0], depth: depth, &count)
        case .document(let type):
            return .object(
                type.members.map { member in
                    let isSeverity = type == ConditionDocument.self && member.name == "severity"
                    return .init(
                        name: member.name,
                        value: isSeverity ? .text("failed") : sample(of: member.schema, depth: depth + 1, &count))
                })
        }
    }
}
