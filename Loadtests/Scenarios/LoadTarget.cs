using System.Net;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;
using Confluent.Kafka;
using Federation.Cli;
using Federation.Cli.Tenants;
using Loadtests.Load;
using Protocol.Contracts.Control;

namespace Loadtests.Scenarios;

/// <summary>The federation under load: its regions, and how clients of one tenant connect to them.</summary>
public sealed class LoadTarget : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);
    private readonly HttpClient _http;
    private readonly IssuedCredential? _credential;
    private readonly Dictionary<string, RegionResource> _regions;

    private LoadTarget(HttpClient http, Dictionary<string, RegionResource> regions, IssuedCredential? credential, string region, string? other)
    {
        _http = http;
        _regions = regions;
        _credential = credential;
        Region = region;
        Other = other;
    }

    /// <summary>The region where records are written.</summary>
    public string Region { get; }

    /// <summary>The other region; null when there is none.</summary>
    public string? Other { get; }

    /// <summary>Gets the addresses of all regions from one of them. Throws <see cref="LoadException"/> if it does not answer, or if a region is unknown.</summary>
    public static async Task<LoadTarget> FindAsync(LoadOptions options, CancellationToken cancel)
    {
        var http = Connect(options.Url);
        try
        {
            var credential = options.CredentialFile is { } file ? await ReadAsync(file, cancel).ConfigureAwait(false) : null;
            using var answer = await http.GetAsync("/v1/regions", cancel).ConfigureAwait(false);
            await CheckAsync(answer, $"{options.Url}", cancel).ConfigureAwait(false);
            var found = await answer.Content.ReadFromJsonAsync(ControlJson.Default.RegionList, cancel).ConfigureAwait(false);
            var regions = found!.Regions.ToDictionary(r => r.Name);
            var usable = credential?.Bootstrap.Keys.ToList() ?? [.. regions.Keys];
            var region = options.Region ?? usable[0];
            var other = options.Other ?? usable.Find(r => r != region);
            foreach (var name in new[] { region, other }.OfType<string>().Where(name => !usable.Contains(name)))
            {
                throw new LoadException($"there is no region {name} for these clients; there are {string.Join(", ", usable)}");
            }

            return new LoadTarget(http, regions, credential, region, other);
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or JsonException || (e is TaskCanceledException && !cancel.IsCancellationRequested))
        {
            http.Dispose();
            var why = e is HttpRequestException ? HttpFailure.ReasonOf(e) : e.Message.TrimEnd('.');
            throw new LoadException(
                $"{options.Url} did not return the regions: {why}. {HttpFailure.AdviceFor(e)} "
                    + "Set another address with --url or FED_URL",
                e);
        }
        catch
        {
            http.Dispose();
            throw;
        }
    }

    /// <summary>The same federation, for clients of another tenant. Creates the tenant if necessary, and sets its quotas.</summary>
    public async Task<LoadTarget> OfTenantAsync(string name, Dictionary<string, string> quotas, CancellationToken cancel) => new(
        Connect(_http.BaseAddress!), _regions, await LoadTenants.PrepareAsync(_http, name, quotas, cancel).ConfigureAwait(false), Region, Other);

    /// <summary>The client settings for connecting to a region. Throws <see cref="LoadException"/> if clients need a credential there and have none.</summary>
    public ClientConfig Clients(string region) => _credential is not { } credential
        ? new ClientConfig
        {
            BootstrapServers = _regions[region].Kafka is { Length: > 0 } address ? address : throw new LoadException(
                $"clients need a credential in region {region}: `fed credential create NAME --tenant TENANT -o json > FILE` writes one, and --credential FILE uses it"),
        }
        : CredentialClients.ConfigOf(credential, region);

    /// <summary>A client of <see cref="Region"/>'s HTTP address, with the tenant's credential. Throws <see cref="LoadException"/> if the region has no such address.</summary>
    internal HttpClient TenantHttp()
    {
        if (!Uri.TryCreate(_regions[Region].Http, UriKind.Absolute, out var address))
        {
            throw new LoadException($"region {Region} has no HTTP address");
        }

        var handler = OperatorToken.NewHandler();
        handler.EnableMultipleHttp2Connections = true;
        var http = new HttpClient(handler) { BaseAddress = address, Timeout = Timeout.InfiniteTimeSpan };
        if (_credential is { } credential)
        {
            CredentialClients.Trust(handler, credential.Ca);
            http.DefaultRequestHeaders.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{credential.Username}:{credential.Password}")));
        }

        return http;
    }

    /// <summary>Creates a topic whose home is <see cref="Region"/>, and returns when clients can use it in all its regions.</summary>
    public async Task CreateTopicAsync(string name, int partitions, string[] mirrors, CancellationToken cancel)
    {
        var clients = new[] { Region }.Concat(mirrors).Select(Clients).ToList();
        var body = new CreateTopicBody { Name = name, Partitions = partitions, Home = Region, Mirrors = mirrors, Tenant = _credential?.Tenant };
        var isCreated = false;
        try
        {
            using var answer = await _http.PostAsJsonAsync("/v1/topics", body, ControlJson.Default.CreateTopicBody, cancel).ConfigureAwait(false);
            await CheckAsync(answer, $"topic {name}", cancel).ConfigureAwait(false);
            isCreated = true;
            foreach (var settings in clients)
            {
                await TopicLeaders.WaitAsync(settings, name, partitions, cancel).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (isCreated || e is OperationCanceledException)
        {
            // If the request was cancelled, the region may have created the topic all the same.
            await DeleteTopicAsync(name).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Deletes a topic if it exists. If this fails, prints the reason to standard error.</summary>
    public async Task DeleteTopicAsync(string name)
    {
        try
        {
            var tenant = _credential is { } credential ? $"?tenant={credential.Tenant}" : "";
            using var answer = await _http.DeleteAsync($"/v1/topics/{name}{tenant}").ConfigureAwait(false);
            if (answer.StatusCode != HttpStatusCode.NotFound)
            {
                await CheckAsync(answer, $"topic {name}", CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is LoadException or HttpRequestException or SocketException or TaskCanceledException)
        {
            await Console.Error.WriteLineAsync($"load: topic {name} was not deleted: {e.Message}").ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    /// <summary>A client of the control API that signs in as `fed` does. Throws <see cref="LoadException"/> if the operator's token or certificate cannot be read.</summary>
    internal static HttpClient Connect(Uri url)
    {
        HttpClient? http = null;
        try
        {
            http = new HttpClient(OperatorToken.NewHandler()) { BaseAddress = url, Timeout = Patience };
            return OperatorToken.Add(http);
        }
        catch (InvalidDataException e)
        {
            http?.Dispose();
            throw new LoadException(e.Message, e);
        }
    }

    /// <summary>If the response is an error, throws <see cref="LoadException"/> with its reason.</summary>
    internal static async Task CheckAsync(HttpResponseMessage answer, string what, CancellationToken cancel)
    {
        if (!answer.IsSuccessStatusCode)
        {
            var why = await HttpFailure.ReadAsync(answer, cancel).ConfigureAwait(false) ?? $"{(int)answer.StatusCode} {answer.ReasonPhrase}";
            throw new LoadException($"{what}: {why}");
        }
    }

    /// <summary>Reads what `fed credential create` or `fed tenant create` prints with `-o json`.</summary>
    internal static async Task<IssuedCredential> ReadAsync(string file, CancellationToken cancel)
    {
        try
        {
            var json = JsonElement.Parse(await File.ReadAllTextAsync(file, cancel).ConfigureAwait(false));
            json = json.ValueKind == JsonValueKind.Object && json.TryGetProperty("credential", out var inner) ? inner : json;
            return json.Deserialize(TenantJson.Default.IssuedCredential) ?? throw new JsonException();
        }
        catch (Exception e) when (e is JsonException or IOException or UnauthorizedAccessException)
        {
            throw new LoadException($"{file} is not what `fed credential create … -o json` prints: {(e is JsonException ? "it has no credential in JSON" : e.Message)}", e);
        }
    }
}
