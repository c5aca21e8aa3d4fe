using System.Collections.Concurrent;
using Federation.Control.Ledger;
using Federation.Control.Topics;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Control;

public sealed class HomeSettingsTests : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-settings-").FullName;
    private readonly FakeBroker _broker = new();
    private readonly ControlStore _store;

    public HomeSettingsTests()
    {
        _store = ControlStore.Open(_folder, Clock.System);
        _store.Execute(new FederationCommand.JoinRegion(new RegionId("eu")));
        _store.Execute(new FederationCommand.JoinRegion(new RegionId("us")));
        foreach (var (name, home) in (ValueTuple<string, string>[])[("a", "eu"), ("b", "us")])
        {
            _store.Execute(new FederationCommand.CreateTopic("demo", name, 1, home, [], new Dictionary<string, string> { ["retention.ms"] = "5", ["segment.ms"] = "7" }));
            _store.Execute(new FederationCommand.NoteHome("demo", name, Guid.AllBitsSet));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _broker.DisposeAsync();
        _store.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task Settings_that_were_changed_at_the_cluster_come_into_the_ledger_and_outlive_a_restart()
    {
        _broker.Answer = received => new(new DescribeConfigsResponse
        {
            Results = ((DescribeConfigsRequest)received.Message).Resources.ConvertAll(resource => new DescribeConfigsResponse.DescribeConfigsResult
            {
                ResourceType = resource.ResourceType,
                ResourceName = resource.ResourceName,
                Configs =
                [
                    new() { Name = "retention.ms", Value = "6", ConfigSource = 1 }, new() { Name = "max.message.bytes", Value = "9", ConfigSource = 1 },
                    new() { Name = "segment.ms", Value = "604800000", ConfigSource = 5 },
                ],
            }),
        });
        await using var admin = new ClusterAdmin([new("127.0.0.1", _broker.EndPoint.Port)], Clock.System);
        await using (new HomeSettings(new("eu"), _store, admin, NullLogger.Instance, TimeSpan.FromMilliseconds(10)))
        {
            await Wait.UntilAsync(() => _store.Image.Topics["demo.a"].Configs["retention.ms"] == "6");
            var version = _store.Image.Version;
            var asked = _broker.Requests.Count;
            await Wait.UntilAsync(() => _broker.Requests.Count > asked + 1);
            Assert.Equal(version, _store.Image.Version);
        }

        _store.Dispose();
        using var again = ControlStore.Open(_folder, Clock.System);
        Assert.Equal([KeyValuePair.Create("max.message.bytes", "9"), KeyValuePair.Create("retention.ms", "6")], again.Image.Topics["demo.a"].Configs);
        Assert.Equal("5", again.Image.Topics["demo.b"].Configs["retention.ms"]);
    }

    [Fact]
    public async Task A_new_home_logs_the_settings_that_it_lacks()
    {
        _broker.Answer = received => new(new DescribeConfigsResponse
        {
            Results = ((DescribeConfigsRequest)received.Message).Resources.ConvertAll(resource => new DescribeConfigsResponse.DescribeConfigsResult
            {
                ResourceName = resource.ResourceName, Configs = [new() { Name = "retention.ms", Value = "1", ConfigSource = 1 }],
            }),
        });
        var log = new Transport.LogLines();
        await using var admin = new ClusterAdmin([new("127.0.0.1", _broker.EndPoint.Port)], Clock.System);
        await using var settings = new HomeSettings(new("eu"), _store, admin, log, TimeSpan.FromMilliseconds(10));
        await Wait.UntilAsync(() => _store.Image.Topics["demo.a"].Configs.Count == 1);
        _store.Execute(new FederationCommand.AddMirror("demo", "b", "eu"));
        Assert.Equal(FederationError.None, _store.Execute(new FederationCommand.FailOverTopic("demo", "b", "us", "eu")).Error);
        await Wait.UntilAsync(() => log.Lines.Count > 0);
        Assert.Contains(
            "topic demo.b: its new home eu applies the settings [retention.ms=1], but its former home had [retention.ms=5 segment.ms=7]", Assert.Single(log.Lines), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_pause_is_50_times_as_long_as_the_answer_took_on_the_clock()
    {
        var time = new SetTime();
        _broker.Answer = _ =>
        {
            time.Advance(TimeSpan.FromMilliseconds(140));
            return new(new DescribeConfigsResponse());
        };
        await using var admin = new ClusterAdmin([new("127.0.0.1", _broker.EndPoint.Port)], new Clock(time));
        await using var settings = new HomeSettings(new("eu"), _store, admin, NullLogger.Instance);
        await Wait.UntilAsync(() => time.Timers.Contains(TimeSpan.FromSeconds(7)));
        Assert.Single(_broker.RequestsOf(Protocol.Wire.ApiKey.DescribeConfigs));
    }

    [Fact]
    public async Task The_defaults_of_a_new_mirrored_topic_do_not_wait_for_the_next_check()
    {
        var time = new SetTime();
        var described = new DescribeConfigsResponse
        {
            Results = [new() { ResourceName = "demo.new", Configs = [new() { Name = "retention.ms", Value = "9", ConfigSource = 4 }] }],
        };
        _broker.Answer = received => new(received.Message switch
        {
            DescribeConfigsRequest => described,
            DescribeHomesRequest => new DescribeHomesResponse(),
            MirrorAppendRequest => new MirrorAppendResponse(),
            _ => _broker.DefaultMetadata(),
        });
        await using var admin = new ClusterAdmin([new("127.0.0.1", _broker.EndPoint.Port)], new Clock(time));
        await using var settings = new HomeSettings(new("eu"), _store, admin, NullLogger.Instance, TimeSpan.FromHours(1));
        await Wait.UntilAsync(() => time.Timers.Contains(TimeSpan.FromHours(1)));
        _store.Execute(new FederationCommand.CreateTopic("demo", "new", 1, "eu", ["us"], new Dictionary<string, string>()));
        _store.Execute(new FederationCommand.NoteHome("demo", "new", Guid.NewGuid()));
        await Wait.UntilAsync(() => _store.Image.Topics["demo.new"].Defaults is not null);
        Assert.Equal("9", _store.Image.Topics["demo.new"].Defaults!["retention.ms"]);
    }

    [Fact]
    public void What_a_former_home_says_changes_nothing()
    {
        var before = _store.Image;
        var reply = _store.Execute(new FederationCommand.NoteSettings("demo", "a", "us", new Dictionary<string, string>()));
        Assert.Equal(FederationError.None, reply.Error);
        Assert.Same(before, _store.Image);
    }

    [Fact]
    public async Task A_broker_that_does_not_answer_is_left_for_the_next()
    {
        await using var dead = new FakeBroker();
        await dead.DieAsync();
        _broker.Answer = _ => new(new DescribeConfigsResponse());
        await using var admin = new ClusterAdmin([new("127.0.0.1", dead.EndPoint.Port), new("127.0.0.1", _broker.EndPoint.Port)], Clock.System);
        await Assert.ThrowsAnyAsync<Exception>(() => admin.SettingsAsync(["demo.a"], default));
        Assert.Empty(await admin.SettingsAsync(["demo.a"], default));
    }

    /// <summary>A clock that only the test moves. It lists its timers, which never fire.</summary>
    private sealed class SetTime : TimeProvider
    {
        private readonly HeldTimers _held = new();
        private long _ticks;

        public ConcurrentQueue<TimeSpan> Timers { get; } = new();

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Interlocked.Read(ref _ticks);

        public void Advance(TimeSpan time) => Interlocked.Add(ref _ticks, time.Ticks);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            Timers.Enqueue(dueTime);
            return _held.CreateTimer(callback, state, dueTime, period);
        }
    }
}
