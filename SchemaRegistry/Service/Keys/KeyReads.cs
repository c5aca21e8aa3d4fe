using System.Globalization;
using Microsoft.AspNetCore.Http;
using SchemaRegistry.Core.Keys;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Service.Api;
using SchemaRegistry.Service.Http;
using SchemaRegistry.Service.Tenants;

namespace SchemaRegistry.Service.Keys;

/// <summary>The GET requests below /dek-registry.</summary>
internal static class KeyReads
{
    /// <summary>Only the home says that a key does not exist. Without the home, a region answers with the keys that it has.</summary>
    public static async ValueTask<Answer> InMirrorAsync(Route route, Call call, PrimaryForwarder? home, string rawTarget)
    {
        // While its rotation is postponed, a serializer asks for the latest key for each field.
        var changesWithNewKeys = !route.Pattern.EndsWith('}') || (AsksForLatest(call) && !call.Keys.IsHomeDown);
        if (changesWithNewKeys && home is not null && await home.FindAsync(call, rawTarget) is { } current)
        {
            return current;
        }

        try
        {
            return await route.Endpoint(call);
        }
        catch (RegistryException unknown) when (unknown.Error.Status == StatusCodes.Status404NotFound)
        {
            return await (home ?? throw new RegistryException(RegistryError.NoLeader())).PassAsync(call.Http, rawTarget);
        }
    }

    public static ValueTask<Answer> Names(Call call)
    {
        var prefixes = call.QueryAll("subjectPrefix").Where(static text => !string.IsNullOrEmpty(text))
            .Select(text => SubjectPrefix.Parse(text!.StartsWith(':') ? text : $":{call.Context}:{text}")).ToList();
        var keks = Listed(call, call.VisibleKeys.Keks).Select(static key => key.Id.Kek);
        return new(Answer.Texts(call.Page(keks.Where(kek => prefixes.Count == 0 || SubjectsOf(call, kek).Any(Matches)))));

        bool Matches(string subject) => prefixes.Exists(prefix => prefix.Matches(SubjectName.Parse(subject)));
    }

    public static async ValueTask<Answer> Kek(Call call)
    {
        call.DemandOnSomeSubject(RegistryOperation.SubjectRead, otherwise: RegistryOperation.GlobalSubjectsRead);
        return AnswerOf(await FindAsync(call, new(call.Value(0))));
    }

    public static async ValueTask<Answer> Subjects(Call call)
    {
        await FindAsync(call, new(call.Value(0)));
        return Answer.Texts(call.Page(SubjectsOf(call, call.Value(0))));
    }

    public static async ValueTask<Answer> Versions(Call call)
    {
        await FindAsync(call, new(call.Value(0)));
        var versions = Listed(call, call.VisibleKeys.VersionsOf(IdOf(call, withDeleted: true)));
        return Answer.Numbers(call.Page(versions.Select(static key => key.Id.Version)));
    }

    /// <summary>Clients that do not rotate keys name no version, and mean the first.</summary>
    public static async ValueTask<Answer> Dek(Call call)
    {
        var id = IdOf(call, call.Flag("deleted"));
        return AnswerOf(await FindAsync(call, id with { Version = Math.Max(1, id.Version) }));
    }

    public static Answer AnswerOf(EncryptionKey key) => Answer.Object(writer => KeyJson.Write(writer, key));

    /// <summary>The key that the path names; with the version 0 if it names none.</summary>
    /// <param name="withDeleted">Whether the latest version may be a softly deleted one.</param>
    public static KeyId IdOf(Call call, bool withDeleted)
    {
        if (call.ValueCount == 1)
        {
            return new(call.Value(0));
        }

        var id = KeyId.OfDek(call.Value(0), call.Subject(1).ToString(), call.Query("algorithm"), version: 0);
        if (call.ValueCount == 2)
        {
            return id;
        }

        if (AsksForLatest(call))
        {
            var newestFirst = call.VisibleKeys.VersionsOf(id).Reverse();
            return newestFirst.FirstOrDefault(key => withDeleted || !key.IsDeleted)?.Id ?? id with { Version = 1 };
        }

        return int.TryParse(call.Value(2), NumberStyles.None, CultureInfo.InvariantCulture, out var version) && version > 0
            ? id with { Version = version }
            : throw new RegistryException(RegistryError.InvalidVersion(call.Value(2)));
    }

    private static bool AsksForLatest(Call call) => call.ValueCount == 3 && call.Value(2) is "-1" or "latest";

    private static async Task<EncryptionKey> FindAsync(Call call, KeyId id) =>
        await call.VisibleKeys.FindAsync(id) is { } key && (!key.IsDeleted || call.Flag("deleted"))
            ? key
            : throw KeyErrors.NotFound(id);

    private static IEnumerable<EncryptionKey> Listed(Call call, IEnumerable<EncryptionKey> keys) =>
        keys.Where(key => !key.IsDeleted || call.Flag("deleted"));

    private static IEnumerable<string> SubjectsOf(Call call, string kek) =>
        Listed(call, call.VisibleKeys.DeksOf(kek)).Select(static key => key.Id.Subject).Distinct()
            .Where(subject => call.MayRead(subject) && (!call.HasContext || SubjectName.Parse(subject).Context == call.Context));
}
