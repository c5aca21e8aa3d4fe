using System.Reflection;
using Protocol.Contracts.Quotas;
using QuotaService.Service.Store;
using StackExchange.Redis;

namespace Tests.Unit.Quotas;

public class UsageExchangeTests
{
    [Fact]
    public async Task A_question_that_cannot_be_sent_leaves_no_subscription_behind()
    {
        var channels = DispatchProxy.Create<ISubscriber, BrokenChannels>();
        var exchange = await UsageExchange.StartAsync(channels, static _ => [new BucketUsage { Used = 3 }]);
        Assert.Equal(3, Assert.Single(await exchange.AskAsync("acme")).Used);

        // The one for the questions of other instances.
        Assert.Equal(1, ((BrokenChannels)(object)channels).Subscriptions);
    }

    /// <summary>Redis' channels while nothing can be published.</summary>
    public class BrokenChannels : DispatchProxy
    {
        public int Subscriptions { get; private set; }

        protected override object Invoke(MethodInfo? targetMethod, object?[]? args)
        {
            switch (targetMethod?.Name)
            {
                case nameof(ISubscriber.SubscribeAsync):
                    Subscriptions++;
                    return Task.CompletedTask;
                case nameof(ISubscriber.UnsubscribeAsync):
                    Subscriptions--;
                    return Task.CompletedTask;
                default:
                    return Task.FromException<long>(new RedisException("Redis is down"));
            }
        }
    }
}
