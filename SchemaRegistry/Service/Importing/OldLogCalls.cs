using System.Globalization;
using System.Net;
using System.Text.Json;
using Microsoft.AspNetCore.Http;
using SchemaRegistry.Core.Subjects;
using SchemaRegistry.Core.Subjects.Importing;
using SchemaRegistry.Core.Subjects.Records;
using SchemaRegistry.Service.Http;
using SchemaRegistry.Service.State;

namespace SchemaRegistry.Service.Importing;

/// <summary>
/// The calls between regions about an old registry. POST appends records at the home of the tenant's log. GET lets the region of the old
/// log catch up. Both answer with the offset of the last record in the tenant's log.
/// </summary>
internal static class OldLogCalls
{
    /// <summary>The last segment of the path.</summary>
    public const string Path = "old-registry";

    /// <summary>Answers a request of another region, which has proved itself.</summary>
    public static async Task<Answer> AnswerAsync(HttpContext http, Tenant tenant)
    {
        var cancel = http.RequestAborted;
        if (!HttpMethods.IsPost(http.Request.Method))
        {
            await tenant.OldLog.CatchUpAsync(cancel, mayAskRegion: false);
            return new(StatusCodes.Status200OK, default, tenant.Registry.Applied - 1);
        }

        var batch = (await JsonSerializer.DeserializeAsync<Batch>(http.Request.Body, cancellationToken: cancel))!;
        var records = Array.ConvertAll(batch.Records, static one => RecordCodec.Decode(one.Key, one.Value, one.TimestampMs)
            ?? throw new RegistryException(HttpErrors.BadRequest("A record cannot be read")));
        return tenant.Home.IsHere
            ? new(StatusCodes.Status200OK, default, await AppendAsync(tenant.Registry, new(batch.Offset, records), cancel))
            : Answer.Of(RegistryError.NoLeader());
    }

    /// <summary>Appends in this region, unless the records are outdated. Throws <see cref="RegistryException"/>.</summary>
    public static async Task<long> AppendAsync(TenantRegistry registry, AppendImported append, CancellationToken cancel)
    {
        var result = await registry.ExecuteAsync(append, cancel);
        return result.Reply is RegistryReply.Refused { Error: var error } && result.Offset < append.Offset
            ? throw new RegistryException(error)
            : result.Offset;
    }

    /// <summary>Calls another region's registry. Throws <see cref="IOException"/>, and what <see cref="HttpClient"/> throws.</summary>
    /// <param name="append">Null to let that region catch up.</param>
    public static async Task<long> SendAsync(
        HttpClient client, Uri registry, string tenant, OldRegistry old, AppendImported? append, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, $"{registry.AbsoluteUri.TrimEnd('/')}/tenants/{tenant}/{Path}");
        request.Headers.TryAddWithoutValidation("Authorization", old.Authorization);
        if (append is not null)
        {
            var entries = append.Records.Select(static record => new Entry(
                RecordCodec.EncodeKey(record), RecordCodec.EncodeValue(record), (record as SchemaRecord)?.Schema?.TimestampMs ?? 0));
            request.Method = HttpMethod.Post;
            request.Content = new ByteArrayContent(JsonSerializer.SerializeToUtf8Bytes(new Batch(append.Offset, [.. entries])));
        }

        using var response = await client.SendAsync(request, cancel);
        if (response.StatusCode != HttpStatusCode.OK)
        {
            throw new IOException($"the home of the tenant's schemas answers with status {(int)response.StatusCode}");
        }

        return response.Headers.TryGetValues(RegistryHttp.OffsetHeader, out var values)
            && long.TryParse(values.First(), NumberStyles.None, CultureInfo.InvariantCulture, out var offset) ? offset : -1;
    }

    private sealed record Batch(long Offset, Entry[] Records);

    private sealed record Entry(byte[] Key, byte[]? Value, long TimestampMs);
}
