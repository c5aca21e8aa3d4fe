using System.Text.Json;
using Federation.Cli.Schemas;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.Tenants;

/// <summary>Reads what `fed credential create` and `fed tenant create` print with `-o json`. All methods throw <see cref="CliException"/>.</summary>
internal static class CredentialFile
{
    private const int MaxBytes = 1024 * 1024;

    /// <param name="file">Null for standard input.</param>
    public static async Task<string> ReadTextAsync(FileInfo? file, CancellationToken cancel)
    {
        try
        {
            await using var input = file?.OpenRead() ?? Console.OpenStandardInput();
            var bytes = new byte[MaxBytes + 1];
            var length = await input.ReadAtLeastAsync(bytes, bytes.Length, throwOnEndOfStream: false, cancel).ConfigureAwait(false);
            return length <= MaxBytes ? FileText.Decode(bytes.AsSpan(0, length), file?.Name ?? "standard input") : throw NoCredential($"it has more than {MaxBytes} bytes");
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            throw new CliException($"there is no file {file}. `fed credential create … -o json` prints a credential: save that in it", ExitCode.Usage);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException($"the credential cannot be read: {e.Message}", ExitCode.Usage);
        }
    }

    public static IssuedCredential Parse(string text)
    {
        try
        {
            var type = TenantJson.Default.IssuedCredential;
            var json = JsonElement.Parse(text) is { ValueKind: JsonValueKind.Object } tenant && tenant.TryGetProperty("credential", out var inner) ? inner.GetRawText() : text;
            return AnswerShape.Check(JsonSerializer.Deserialize(json, type) ?? throw new JsonException("it is null"), type);
        }
        catch (JsonException e)
        {
            throw NoCredential(JsonProblem.Of(e));
        }
    }

    /// <summary>The region that the user has chosen, or else the credential's default one.</summary>
    public static string RegionOf(IssuedCredential credential, string? chosen, TextWriter messages) =>
        (chosen ?? ClientConfigCommand.DefaultRegionOf(credential, messages)) is var name && credential.Bootstrap.ContainsKey(name) ? name
        : throw new CliException(
            $"the credential has no address in region '{name}'; it has {string.Join(", ", credential.Bootstrap.Keys)}. If that region "
                + "is newer than the file, add its gateways' host:port to `bootstrap` there",
            ExitCode.Usage);

    private static CliException NoCredential(string reason) => new($"this is not what `fed credential create … -o json` prints: {reason}", ExitCode.Usage);
}
