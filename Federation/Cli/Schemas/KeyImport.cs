namespace Federation.Cli.Schemas;

/// <summary>Creates the encryption keys of an export that a registry lacks. It never changes a key that the registry has.</summary>
internal sealed record KeyImport(List<ExportedKey> Missing, List<string> Conflicts)
{
    /// <summary>Federation's answer for a key that its log has lost. It then accepts only the same key.</summary>
    private const int StoreFailed = 50001;

    public static async Task<KeyImport> PlanAsync(RegistryClient registry, IReadOnlyList<ExportedKey> keys, CancellationToken cancel)
    {
        var plan = new KeyImport([], []);
        foreach (var key in keys)
        {
            if (await FindAsync(registry, key, cancel).ConfigureAwait(false) is not { } there)
            {
                plan.Missing.Add(key);
            }
            else if ((there.KmsType, there.KmsKeyId, there.EncryptedKeyMaterial) != (key.KmsType, key.KmsKeyId, key.EncryptedKeyMaterial))
            {
                plan.Conflicts.Add($"{key}: it is another key there");
            }
        }

        return plan;
    }

    public async Task RunAsync(SchemaSession session)
    {
        var (progress, type) = (new ProgressLine(session.Error, "keys", Missing.Count), RegistryJson.Plain.ExportedKey);
        foreach (var key in Missing.OrderByDescending(static key => key.IsKek))
        {
            try
            {
                var body = key.WithoutSecrets(session.Say, "Rotate them, because the file has them") with { Shared = null };
                await session.Registry.SendAsync(HttpMethod.Post, key.PathToCreate(), body, type, type, session.Cancel)
                    .ConfigureAwait(false);
            }
            catch (CliException e)
            {
                throw new CliException($"{key} was not imported: {e.Message}", e.ExitCode);
            }

            if (key.Shared == true)
            {
                session.Say($"{key} is not shared with this registry: its clients need access to the key service");
            }

            progress.Count();
        }
    }

    private static async Task<ExportedKey?> FindAsync(RegistryClient registry, ExportedKey key, CancellationToken cancel)
    {
        try
        {
            return await registry.TryGetAsync(key.PathToRead(), RegistryJson.Plain.ExportedKey, cancel).ConfigureAwait(false);
        }
        catch (CliException e) when (e.RegistryCode == StoreFailed)
        {
            return null;
        }
    }
}
