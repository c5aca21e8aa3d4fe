using System.Text.Json.Serialization.Metadata;

namespace Federation.Cli.Schemas;

/// <summary>Reads a registry's encryption keys, also softly deleted ones.</summary>
internal sealed class KeyExport(RegistryClient registry, CancellationToken cancel)
{
    private static readonly string[] Algorithms = ["AES128_GCM", "AES256_GCM", "AES256_SIV"];

    /// <summary>Each KEK before its DEKs; nothing if the registry has no /dek-registry.</summary>
    /// <param name="search">See <see cref="SubjectText.Search"/>. A KEK without matching DEKs is only in a complete export.</param>
    public async Task<List<ExportedKey>> ReadAsync(string search)
    {
        var keys = new List<ExportedKey>();
        foreach (var name in await ListAsync($"{ExportedKey.Keks}?", RegistryJson.Plain.StringArray).ConfigureAwait(false))
        {
            var path = $"{ExportedKey.Keks}/{Uri.EscapeDataString(name)}/deks?";
            var subjects = await ListAsync(path, RegistryJson.Plain.StringArray).ConfigureAwait(false);
            subjects.RemoveAll(subject => !Matches(search, subject));
            if (subjects.Count > 0 || search == SubjectText.AllContexts)
            {
                keys.Add(await GetAsync(new() { Name = name }).ConfigureAwait(false));
            }

            foreach (var subject in subjects)
            {
                var reads = Algorithms.Select(one => VersionsAsync(new() { KekName = name, Subject = subject, Algorithm = one }));
                keys.AddRange((await Task.WhenAll(reads).ConfigureAwait(false)).SelectMany(static versions => versions));
            }
        }

        return keys;
    }

    private static bool Matches(string search, string subject) => search.StartsWith(SubjectText.AllContexts, StringComparison.Ordinal)
        ? SubjectText.NameOf(subject).StartsWith(search[SubjectText.AllContexts.Length..], StringComparison.Ordinal)
        : SubjectText.ContextOf(subject) == SubjectText.ContextOf(search)
            && SubjectText.NameOf(subject).StartsWith(SubjectText.NameOf(search), StringComparison.Ordinal);

    private async Task<List<ExportedKey>> VersionsAsync(ExportedKey dek)
    {
        var keys = new List<ExportedKey>();
        var path = $"{dek.PathToCreate()}/versions?algorithm={dek.Algorithm}&";
        foreach (var version in await ListAsync(path, RegistryJson.Plain.Int32Array).ConfigureAwait(false))
        {
            keys.Add(await GetAsync(dek with { Version = version }).ConfigureAwait(false));
        }

        return keys;
    }

    private async Task<ExportedKey> GetAsync(ExportedKey id) =>
        await registry.GetAsync(id.PathToRead(), RegistryJson.Plain.ExportedKey, cancel).ConfigureAwait(false) is { IsComplete: true } key
            ? key
            : throw new CliException($"{registry.Address} returns {id} without its content", ExitCode.Error);

    /// <summary>Reads pages until one has nothing new. A registry without paging returns everything again.</summary>
    private async Task<List<T>> ListAsync<T>(string path, JsonTypeInfo<T[]> type)
    {
        var all = new List<T>();
        for (var before = -1; all.Count > before;)
        {
            before = all.Count;
            var page = await registry.TryGetAsync($"{path}deleted=true&offset={before}", type, cancel).ConfigureAwait(false);
            all = [.. all.Union(page ?? [])];
        }

        return all;
    }
}
