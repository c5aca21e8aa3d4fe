using System.CommandLine;
using System.Text.Json;
using Federation.Cli.Schemas;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>`fed client-config`: a client's configuration for a credential, ready to be pasted.</summary>
internal static class ClientConfigCommand
{
    private const int MaxBytes = 1024 * 1024;

    public static Command Build()
    {
        var kind = new Option<string>("--for") { Description = $"The client that the configuration is for: {string.Join(", ", ClientConfigs.Names)}", Required = true };
        kind.OneOf([.. ClientConfigs.Names]);
        var region = new Option<string?>("--region") { Description = "The region whose bootstrap address is used (default: the credential's defaultRegion)", CustomParser = RegionNames.Read };
        var caFile = new Option<string>("--ca-file")
        {
            Description = "With TLS: the file to write the CA certificate to. Only librdkafka needs it, because it reads the CA from a file",
            DefaultValueFactory = _ => "ca.pem",
        };
        var file = new Argument<FileInfo?>("file")
        {
            Description = "The output of `fed credential create … -o json` (default: standard input)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return new Command("client-config", "Prints a Kafka client's configuration for a new credential") { kind, region, caFile, file }.Runs(async (parsed, cancel) =>
        {
            var credential = await ReadAsync(parsed.GetValue(file), cancel).ConfigureAwait(false);
            var name = parsed.GetValue(region) ?? DefaultRegionOf(credential, parsed.InvocationConfiguration.Error);
            if (!credential.Bootstrap.TryGetValue(name, out var bootstrap))
            {
                throw new CliException($"the credential has no address in region '{name}'; it has {string.Join(", ", credential.Bootstrap.Keys)}", ExitCode.Usage);
            }

            await PrintAsync(parsed.GetValue(kind)!, credential, bootstrap, parsed.GetValue(caFile)!, cancel).ConfigureAwait(false);
            return ExitCode.Ok;
        });
    }

    /// <summary>Prints the configuration. If the client reads the CA certificate from a file, saves it to <paramref name="caFile"/> first.</summary>
    internal static async Task PrintAsync(string kind, IssuedCredential credential, string bootstrap, string caFile, CancellationToken cancel)
    {
        var path = Path.GetFullPath(caFile);
        if (credential.Ca is not null && kind == "librdkafka")
        {
            await File.WriteAllTextAsync(path, credential.Ca, cancel).ConfigureAwait(false);
            Output.Say($"the CA certificate is in {path}");
        }

        Console.Out.Write(ClientConfigs.Write(kind, credential, bootstrap, path));
    }

    /// <summary>
    /// The region that a credential names. One of an older version names none, and has it first. Tools that store JSON may reorder its members, so the user is told.
    /// </summary>
    internal static string DefaultRegionOf(IssuedCredential credential, TextWriter messages)
    {
        var region = credential.DefaultRegion ?? credential.Bootstrap.Keys.FirstOrDefault() ?? "";
        if (credential is { DefaultRegion: null, Bootstrap.Count: > 1 })
        {
            messages.WriteLine($"fed: the credential names no defaultRegion, so this configuration is for its first region, {region}. --region chooses another one");
        }

        return region;
    }

    private static async Task<IssuedCredential> ReadAsync(FileInfo? file, CancellationToken cancel)
    {
        if (file is null && !Console.IsInputRedirected)
        {
            throw new CliException("pass the credential: fed credential create NAME --tenant TENANT -o json | fed client-config --for java", ExitCode.Usage);
        }

        try
        {
            await using var input = file?.OpenRead() ?? Console.OpenStandardInput();
            var bytes = new byte[MaxBytes + 1];
            var length = await input.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancel).ConfigureAwait(false);
            var text = length <= MaxBytes ? FileText.Decode(bytes.AsSpan(0, length), file?.Name ?? "standard input") : throw new JsonException($"it has more than {MaxBytes} bytes");
            var type = TenantJson.Default.IssuedCredential;
            return AnswerShape.Check(JsonSerializer.Deserialize(text, type) ?? throw new JsonException("it is null"), type);
        }
        catch (Exception e) when (e is JsonException or IOException or UnauthorizedAccessException)
        {
            throw new CliException($"this is not what `fed credential create … -o json` prints: {(e is JsonException json ? JsonProblem.Of(json) : e.Message)}", ExitCode.Usage);
        }
    }
}
