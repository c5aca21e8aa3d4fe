using System.Collections.Concurrent;
using Google.Protobuf;
using Protocol.Contracts.Quotas;
using StackExchange.Redis;

namespace QuotaService.Service.Store;

/// <summary>
/// Asks all instances of a region's quota service what a tenant uses. Each of them knows only its own gateways, and they share only Redis, so they use its channels.
/// Thread-safe.
/// </summary>
internal sealed class UsageExchange
{
    /// <summary>How long an instance collects answers. It does not know how many instances there are, so it always waits this long.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(250);

    private readonly ISubscriber _channels;
    private readonly RedisChannel _questions;
    private readonly Func<string, IReadOnlyList<BucketUsage>> _own;

    private UsageExchange(ISubscriber channels, Func<string, IReadOnlyList<BucketUsage>> own, string regionSuffix)
    {
        _channels = channels;
        _questions = RedisChannel.Literal($"fed:usage{regionSuffix}");
        _own = own;
    }

    /// <summary>Whether there is a connection to Redis.</summary>
    public bool IsConnected => _channels.Multiplexer.IsConnected;

    /// <param name="own">Returns a tenant's usage at this instance.</param>
    /// <param name="regionSuffix">Separates the regions that share a Redis.</param>
    public static async Task<UsageExchange> StartAsync(ISubscriber channels, Func<string, IReadOnlyList<BucketUsage>> own, string regionSuffix = "")
    {
        var exchange = new UsageExchange(channels, own, regionSuffix);
        try
        {
            await channels.SubscribeAsync(exchange._questions, exchange.Answer).ConfigureAwait(false);
        }
        catch (Exception e) when (e is RedisException or TimeoutException)
        {
            // The subscription begins when the server is reachable.
        }

        return exchange;
    }

    /// <summary>The usage at all instances; only at this one if Redis does not answer.</summary>
    public async Task<IReadOnlyList<BucketUsage>> AskAsync(string tenant)
    {
        var answers = new ConcurrentQueue<BucketUsage>();
        var name = $"fed:usage:{Guid.NewGuid():N}";
        try
        {
            try
            {
                await _channels.SubscribeAsync(RedisChannel.Literal(name), Take).ConfigureAwait(false);
                await _channels.PublishAsync(_questions, $"{name} {tenant}").ConfigureAwait(false);
                await Task.Delay(Patience).ConfigureAwait(false);
            }
            finally
            {
                // Also after a failure: the client would subscribe again as soon as Redis is back.
                await _channels.UnsubscribeAsync(RedisChannel.Literal(name), Take, CommandFlags.FireAndForget).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is RedisException or TimeoutException)
        {
            // The store logs the problem.
        }

        return answers.IsEmpty ? _own(tenant) : UsageBook.Sum(answers);

        void Take(RedisChannel channel, RedisValue answer)
        {
            foreach (var bucket in UsageResponse.Parser.ParseFrom((byte[]?)answer ?? []).Buckets)
            {
                answers.Enqueue(bucket);
            }
        }
    }

    private void Answer(RedisChannel channel, RedisValue question)
    {
        // The name of the channel for the answers, and the tenant.
        if (((string?)question)?.Split(' ') is [var answers, var tenant])
        {
            var response = new UsageResponse();
            response.Buckets.AddRange(_own(tenant));
            _channels.Publish(RedisChannel.Literal(answers), response.ToByteArray(), CommandFlags.FireAndForget);
        }
    }
}
