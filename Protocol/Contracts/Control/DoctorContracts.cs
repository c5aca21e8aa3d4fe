namespace Protocol.Contracts.Control;

/// <summary>`GET /v1/doctor` and `GET /kafka/doctor`: the findings of the health checks and those about usage, the most severe first.</summary>
/// <param name="Unknown">The regions that could not be examined completely.</param>
public sealed record DoctorReport(DoctorFinding[] Findings, UnknownRegion[] Unknown);

/// <summary>Like <see cref="FindingResource"/>.</summary>
/// <param name="Certainty">measured or likely.</param>
/// <param name="Tenant">The tenant whose topic or group it is about; absent for other subjects.</param>
/// <param name="Subject">The name of a topic or a group is the tenant's, without a prefix.</param>
public sealed record DoctorFinding(
    string Code, string Severity, string Certainty, string? Region, string? Tenant, SubjectResource Subject, string Evidence, string Remedy, int Partitions, int More);
