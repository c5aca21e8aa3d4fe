using System.CommandLine;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed export`: writes the files that `fed apply` reads.</summary>
internal static class ExportTenantsCommand
{
    public static Command Build()
    {
        var folder = new Option<string?>("--out") { Description = "A folder, which gets one file TENANT.yaml for each tenant (default: standard output)" };
        var tenant = new Option<string?>("--tenant") { Description = "Only this tenant (default: all tenants)" };
        var force = new Option<bool>("--force") { Description = "Replace files that exist" };
        return new Command("export", "Writes tenants with their federated topics, quotas, ACLs and policies as files for `fed apply`. Passwords are never exported") { folder, tenant, force }
            .Does(async (client, parsed, format, cancel) =>
            {
                var (output, errors) = (parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
                var path = parsed.GetValue(folder);
                if (path is not null && (string.IsNullOrWhiteSpace(path) || File.Exists(path)))
                {
                    throw new CliException($"--out takes a folder, and '{path}' is none; for one file, write `fed export > FILE`", ExitCode.Usage);
                }

                var (export, code) = await client.SendAsync(TenantCalls.Export(parsed.GetValue(tenant)), cancel).ConfigureAwait(false);
                if (path is not null)
                {
                    Save(export.Tenants, path, parsed.GetValue(force));
                    await errors.WriteLineAsync($"{export.Tenants.Length} tenant{(export.Tenants.Length == 1 ? " is" : "s are")} in {path}.").ConfigureAwait(false);
                }

                if (format == Output.Json)
                {
                    Output.PrintJson(export, ApplyJson.Default.ExportResult, output);
                }
                else if (path is null)
                {
                    Output.PrintUtf8(string.Join("---\n", export.Tenants.Select(TenantYaml.Write)), output);
                }

                foreach (var note in export.Notes.Append("Not exported: passwords, records, schemas, consumer groups, and topics that are not federated."))
                {
                    await errors.WriteLineAsync(note).ConfigureAwait(false);
                }

                return code;
            });
    }

    /// <summary>Writes no file if one of them exists and may not be replaced.</summary>
    private static void Save(TenantWish[] tenants, string folder, bool replaces)
    {
        var files = tenants.Select(tenant => tenant.Name is { } name && TenantId.IsLegal(name)
            ? (Path: Path.Combine(folder, $"{name}.yaml"), Text: TenantYaml.Write(tenant))
            : throw new CliException($"the region has sent '{tenant.Name}', which is not a tenant's name", ExitCode.Error)).ToList();
        if (!replaces && files.Where(static file => Path.Exists(file.Path)).ToList() is [var first, ..] existing)
        {
            var others = existing.Count == 1 ? "exists" : $"and {existing.Count - 1} more of the files exist";
            throw new CliException($"nothing was written, because {first.Path} {others}. Choose another folder, or add --force", ExitCode.Conflict);
        }

        Directory.CreateDirectory(folder);
        foreach (var (path, text) in files)
        {
            // A full disk must not leave half a file: `fed apply` would remove the ACLs that it lacks.
            var temporary = $"{path}.{Environment.ProcessId}.tmp";
            try
            {
                File.WriteAllText(temporary, text);
                File.Move(temporary, path, replaces);
            }
            finally
            {
                File.Delete(temporary);
            }
        }
    }
}
