/// The documents that routes answer with. `openapi.yaml` describes these, and those that they contain.
package let allDocuments: [any Document.Type] = [
    AlarmHistoryDocument.self, AlarmsDocument.self, AppliedDocument.self, ReloadDocument.self, ChartDocument.self,
    CorrectionDocument.self,
    DeviceDocument.self, EntryDocument.self,
    ErrorDocument.self, ForgottenDocument.self, GatewayDocument.self, HealthDocument.self, InvitationDocument.self,
    JoinDocument.self, KeyAnswerDocument.self, LeaveDocument.self, MeaningDocument.self, MessageDocument.self,
    NotifierDocument.self, NotifierTestDocument.self, OutcomeDocument.self, RelaysDocument.self, ReportDocument.self,
    ProbeDocument.self, RetirementDocument.self, RingDocument.self, RulesDocument.self, SessionDocument.self,
    SetupDocument.self, SiteDocument.self, UploadTestDocument.self,
    SiteFileDocument.self, StatusDocument.self, VersionDocument.self, WebDocument.self, WebTokensDocument.self,
]
