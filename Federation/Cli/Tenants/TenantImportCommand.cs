using System.CommandLine;
using System.Text.Json;
using Federation.Cli.Records;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed tenant import`: makes an existing Kafka cluster a tenant, and saves a credential for each of its principals.</summary>
internal static class TenantImportCommand
{
    public static Command Build(Argument<string> name)
    {
        var cluster = new Option<string>("--cluster")
        {
            Description = "The cluster, as `fed cluster list` names it", Required = true, CustomParser = RegionNames.Read,
        };
        var mirrors = new Option<string[]>("--mirror-cluster")
        {
            Description = "A cluster of another region that gets the mirrors under their plain names, and keeps its own topics; repeatable",
        };
        var region = new Option<string?>("--region") { Description = "The cluster's region", CustomParser = RegionNames.Read };
        var superUsers = new Option<string[]>("--super-user", "--super-users")
        {
            Description = "A principal from the brokers' super.users, which gets ACLs for all operations; repeated, or separated by semicolons",
        };
        var allowEveryone = new Option<bool>("--allow-everyone-if-no-acl-found") { Description = "The brokers have this setting: resources without ACLs stay open to all principals" };
        var folder = new Option<string?>("--credentials") { Description = "Folder for the new credentials, one file each, for `fed client-config` (default: NAME-credentials)" };
        var exclude = new Option<string[]>("--exclude")
        {
            Description = "Topics that stay out of the tenant, with * and ?; group:NAME for groups and transactional ids. Repeatable",
        };
        var dryRun = new Option<bool>("--dry-run") { Description = "Only show the plan, missing rights, and what cannot be copied" };
        const string Description = "Makes a whole Kafka cluster one tenant, with its names, offsets, ACLs and quotas. "
            + "Changes nothing that the cluster has. If interrupted, run it again to continue";
        return new Command("import", Description)
        {
            name, cluster, region, mirrors, superUsers, allowEveryone, exclude, folder, dryRun,
        }.Does(async (client, parsed, format, cancel) =>
        {
            var body = new ImportTenantBody
            {
                Name = parsed.GetValue(name), Cluster = parsed.GetValue(cluster), Region = parsed.GetValue(region), SuperUsers = parsed.GetValue(superUsers),
                AllowEveryoneIfNoAclFound = parsed.GetValue(allowEveryone), DryRun = parsed.GetValue(dryRun),
                Exclude = parsed.GetValue(exclude) is { Length: > 0 } patterns ? patterns : null,
                MirrorClusters = parsed.GetValue(mirrors) is { Length: > 0 } lists
                    ? [.. lists.SelectMany(static list => list.ToLowerInvariant().Split(',', StringSplitOptions.TrimEntries))] : null,
            };
            if (parsed.GetValue(folder) is { } named && (named.Length == 0 || File.Exists(named)))
            {
                throw new CliException($"--credentials '{named}' is not a folder", ExitCode.Usage);
            }

            var (import, code) = await client.SendAsync(TenantCalls.Import(body), cancel).ConfigureAwait(false);
            var (unconfirmed, path) = (client.Unconfirmed, parsed.GetValue(folder) ?? $"{import.Tenant}-credentials");
            Output.Print(
                import, ImportJson.Default.TenantImportResource, format, ["KIND", "NAME", "DETAILS"], Rows(import).Select(static row => Array.ConvertAll(row, TerminalText.Of)),
                parsed.InvocationConfiguration.Output);
            foreach (var note in format == Output.Table ? import.Notes : [])
            {
                Say(parsed, [$"fed: {note.Reason} {note.Remedy}", .. note.Subjects.Select(static subject => $"  {subject}")]);
            }

            Say(parsed, Summary(import, body.DryRun));
            if (import.Refusal is { } refusal)
            {
                throw new CliException(TerminalText.Of($"the import would be refused: {refusal}"), ExitCode.Conflict);
            }

            if (!body.DryRun)
            {
                await SaveCredentialsAsync(client, parsed, import, path, cancel).ConfigureAwait(false);
            }

            // The client remembers this only for its last request.
            if (unconfirmed is not null && client.Unconfirmed is null)
            {
                Say(parsed, $"fed: {UnconfirmedAccess.Describe(unconfirmed)}");
            }

            return code;
        });
    }

    private static IEnumerable<string[]> Rows(TenantImportResource import) =>
    [
        .. import.Topics.Select(static topic => new[] { "topic", topic.Name, $"{topic.Partitions} partition{(topic.Partitions == 1 ? "" : "s")}" }),
        .. import.Groups.Select(static group => new[] { "group", group, "keeps its offsets" }),
        .. import.Acls.Select(static acl => new[]
        {
            "acl", acl.Principal!, $"{acl.Permission} {acl.Operation} on {acl.ResourceType} {acl.Name}{(acl.PatternType == "Prefixed" ? "*" : "")}{(acl.Host == "*" ? "" : $" from {acl.Host}")}",
        }),
        .. import.Quotas.Select(static quota => new[]
        {
            "quota", $"{(quota.Application is { } user ? $"user {user} " : "")}{(quota.Client is { } id ? $"client id {id}" : "")}".TrimEnd(),
            string.Join(' ', quota.Limits!.Select(static limit => $"{limit.Key}={limit.Value}")),
        }),
        .. import.Credentials.Select(credential => new[] { "credential", $"{import.Tenant}.{credential.Name}", $"signs in as User:{credential.Principal}" }),
    ];

    private static string Summary(TenantImportResource import, bool isDryRun) =>
        import.State == "unchanged" ? $"cluster {import.Cluster} was imported as tenant {import.Tenant} before; its ACLs and quotas stay as they are"
        : isDryRun ? "Nothing was changed: this was a dry run."
        : $"cluster {import.Cluster} of {import.Region} is now tenant {import.Tenant}. Nothing that it has was changed. "
            + $"`fed topic create \"*\" --tenant {import.Tenant} --adopt --mirror REGION` gives its topics mirrors";

    /// <summary>
    /// A password is sent only once. So each file is created before its credential, and an empty file shows that a run was interrupted in between. Such a credential gets a new
    /// password. One without any file stays as it is, because an earlier run may have used another folder.
    /// </summary>
    private static async Task SaveCredentialsAsync(ControlClient client, ParseResult parsed, TenantImportResource import, string folder, CancellationToken cancel)
    {
        var (json, saved) = (TenantJson.Default, 0);
        foreach (var credential in import.Credentials)
        {
            var file = new FileInfo(Path.Combine(folder, $"{import.Tenant}.{credential.Name}.json"));
            if (credential.Exists && file is not { Exists: true, Length: 0 })
            {
                var rotate = $"`fed credential rotate {credential.Name} --tenant {import.Tenant} -o json` gives it a new password";
                Say(parsed, file.Exists ? [] : [$"fed: credential {credential.Name} exists, but {folder} has no file for it. {rotate}"]);
                continue;
            }

            try
            {
                file.Directory!.Create();
                await using var stream = SecretFile.Create(file.FullName);
                var issue = credential.Exists
                    ? CredentialCalls.Rotate(import.Tenant, credential.Name, new(), confirm: true)
                    : CredentialCalls.Create(import.Tenant, new() { Name = credential.Name, Principal = credential.Principal });
                var (issued, _) = await client.SendAsync(issue, cancel).ConfigureAwait(false);
                await JsonSerializer.SerializeAsync(stream, issued, json.IssuedCredential, cancel).ConfigureAwait(false);
                saved++;
            }
            catch (Exception e) when (e is CliException or IOException or UnauthorizedAccessException)
            {
                throw new CliException(
                    $"credential {credential.Name} is not saved: {e.Message.TrimEnd('.')}. Run the command again to continue", (e as CliException)?.ExitCode ?? ExitCode.Error);
            }
        }

        Say(parsed, saved == 0 ? [] : [$"{saved} new credential{(saved == 1 ? " is" : "s are")} in {folder}"]);
    }

    /// <summary>Names come from the cluster, so they are made safe for terminals.</summary>
    private static void Say(ParseResult parsed, params string[] lines) => Array.ForEach(lines, line => parsed.InvocationConfiguration.Error.WriteLine(TerminalText.Of(line)));
}
