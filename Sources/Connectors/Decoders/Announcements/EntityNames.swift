import Devices
import Model

extension [Entity] {
    /// Gives each value a series of its own. The result depends only on the announcements, and not on their order, so
    /// it is the same on all gateways.
    ///
    /// An entity without a device name belongs to the device with its identifier. If different values would still share
    /// a series, their devices become `NAME@IDENTIFIER`; within one device, their metrics become `NAME@UNIQUE_ID`.
    var distinctlyNamed: [Entity] {
        let named = filter { $0.hasDeviceName && !$0.deviceIdentity.isEmpty }
        let names = Dictionary(named.map { ($0.deviceIdentity, $0.device) }, uniquingKeysWith: Swift.min)
        func adoptName(_ entity: inout Entity) {
            if !entity.hasDeviceName, let name = names[entity.deviceIdentity] { entity.device = name }
        }
        var all = self
        for index in all.indices where !all[index].isBasic { adoptName(&all[index]) }
        all = all.withoutRepetitions
        all.renameConflicts { entity, _ in adoptName(&entity) }
        all.renameConflicts { entity, rivals in
            guard !entity.deviceIdentity.isEmpty, rivals.devices > 1 else { return }
            entity.device = Sender.qualified(entity.device, by: entity.deviceIdentity)
        }
        all.renameConflicts { entity, rivals in
            let isUnique = !entity.identity.isEmpty && rivals.identities[entity.identity] == 1
            entity.metric = Sender.qualified(
                entity.metric, by: isUnique ? entity.identity : shortHash(entity.place.joined(separator: " ")))
        }
        return all
    }

    /// Bridges leave the announcements of earlier versions behind.
    private var withoutRepetitions: [Entity] {
        var seen: Set<[String]> = []
        return filter { seen.insert([$0.device, $0.metric] + $0.place).inserted }
    }

    private mutating func renameConflicts(_ rename: (inout Entity, (devices: Int, identities: [String: Int])) -> Void) {
        for group in Dictionary(grouping: indices, by: { [self[$0].device, self[$0].metric] }).values
        where group.count > 1 {
            let rivals = (
                Set(group.map { self[$0].deviceIdentity }).count,
                Dictionary(group.map { (self[$0].identity, 1) }, uniquingKeysWith: +)
            )
            // The only basic entity of a name has always had that series for itself.
            let isOwned = group.count { self[$0].isBasic } == 1
            for index in group where !(isOwned && self[index].isBasic) { rename(&self[index], rivals) }
        }
    }
}

extension Entity {
    fileprivate var place: [String] {
        [topic, source.template ?? "", source.member ?? "", source.unit ?? ""] + source.path
    }
}
