using SchemaRegistry.Service.Http;
using static SchemaRegistry.Service.Tenants.RegistryOperation;

namespace SchemaRegistry.Service.Keys;

/// <summary>The endpoints below /dek-registry. A DEK needs the rights on its subject. A KEK belongs to the whole tenant.</summary>
internal static class KeyRoutes
{
    private const string Keks = "/dek-registry/v1/keks";
    private const string Kek = Keks + "/{name}";
    private const string Dek = Kek + "/deks/{subject}";
    private const string Version = Dek + "/versions/{version}";
    private const int NoSubject = -1;

    public static IEnumerable<Route> All =>
    [
        new("GET", Keks, GlobalSubjectsRead, NoSubject, KeyReads.Names),
        new("POST", Keks, SubjectWrite, NoSubject, KeyWrites.CreateKek) { ChecksRights = true },
        new("GET", Kek, SubjectRead, NoSubject, KeyReads.Kek) { ChecksRights = true },
        new("PUT", Kek, GlobalCompatibilityWrite, NoSubject, KeyWrites.UpdateKek),
        new("DELETE", Kek, GlobalCompatibilityWrite, NoSubject, KeyWrites.Delete),
        new("POST", Kek + "/undelete", GlobalCompatibilityWrite, NoSubject, KeyWrites.Undelete),
        new("GET", Kek + "/deks", GlobalSubjectsRead, NoSubject, KeyReads.Subjects),
        new("POST", Kek + "/deks", SubjectWrite, NoSubject, KeyWrites.CreateDek) { ChecksRights = true, CreatesDek = true },
        new("GET", Dek, SubjectRead, 1, KeyReads.Dek),
        new("POST", Dek, SubjectWrite, 1, KeyWrites.CreateDek) { CreatesDek = true },
        new("DELETE", Dek, SubjectDelete, 1, KeyWrites.Delete),
        new("POST", Dek + "/undelete", SubjectWrite, 1, KeyWrites.Undelete),
        new("GET", Dek + "/versions", SubjectRead, 1, KeyReads.Versions),
        new("GET", Version, SubjectRead, 1, KeyReads.Dek),
        new("DELETE", Version, SubjectDelete, 1, KeyWrites.Delete),
        new("POST", Version + "/undelete", SubjectWrite, 1, KeyWrites.Undelete),
    ];
}
