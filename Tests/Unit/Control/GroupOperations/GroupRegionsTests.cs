using System.Collections.Concurrent;
using System.Net;
using Federation.Control.Groups;
using Federation.Control.Peers;
using Federation.Core.Homes;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;
using Tests.Unit.Cli;
using Tests.Unit.Control;

namespace Tests.Unit.GroupOperations;

/// <summary>The commands that change groups, with regions that differ, fail or are on other machines.</summary>
public sealed class GroupRegionsTests : IAsyncLifetime
{
    private readonly ConcurrentQueue<string> _changes = new();
    private ControlApi _api = null!;

    public async ValueTask InitializeAsync()
    {
        _api = await ControlApi.StartAsync();
        _api.Ledger.Execute(new FederationCommand.CreateTopic("demo", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        (_api.Regions["eu"], _api.Regions["us"]) = (Region("eu", offset: 5), Region("us", offset: 5));
    }

    public ValueTask DisposeAsync() => _api.DisposeAsync();

    [Theory]
    [InlineData("group reset app-g --to-earliest", "us sets 0")]
    [InlineData("group delete app-g --yes", "us deletes")]
    public async Task A_region_that_does_not_answer_stops_a_change_unless_it_is_skipped(string line, string change)
    {
        _api.Regions.Remove("eu");
        var refused = await _api.FedAsync(line);
        Assert.Equal((7, true, 0), (refused.Code, refused.Errors.Contains("may have members there", StringComparison.Ordinal), _changes.Count));
        var partial = await _api.FedAsync($"{line} --skip-unreachable");
        Assert.Equal((8, true), (partial.Code, partial.Errors.Contains("the groups of eu cannot be read", StringComparison.Ordinal)));
        Assert.Equal([change], _changes);
    }

    [Fact]
    public async Task A_mirror_that_is_behind_gets_the_end_of_the_home_and_its_refusal_is_reported()
    {
        _api.Regions["us"] = Region("us", offset: 5, end: 7, refuses: true);
        var run = await _api.FedAsync("group reset app-g --to-latest");
        Assert.Equal(8, run.Code);
        Assert.Contains("orders\t0\teu\t5\t10\tdone\t\norders\t0\tus\t5\t10\tfailed", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_shift_begins_at_the_highest_copy_but_in_a_bundle_at_the_homes_offset()
    {
        _api.Regions["us"] = Region("us", offset: 8);
        await _api.FedAsync("group reset app-g --shift-by 1");
        Assert.Equal(["eu sets 9", "us sets 9"], _changes.Order());

        _changes.Clear();
        Assert.Equal(FederationError.None, _api.Ledger.Execute(new FederationCommand.CreateBundle("demo", "app", "app-", ["orders"], "eu", ["us"])).Error);
        Assert.Contains("belongs to bundle app", (await _api.FedAsync("group reset app-g --shift-by 1")).Errors, StringComparison.Ordinal);
        Assert.Equal(["eu sets 6", "us sets 6"], _changes.Order());
    }

    [Fact]
    public async Task A_group_with_members_in_two_regions_is_parked_in_the_one_that_is_named_and_held_only_meanwhile()
    {
        (_api.Regions["eu"], _api.Regions["us"]) = (Region("eu", offset: 5, members: 1), Region("us", offset: 5, members: 1));
        Assert.Contains("choose one with --region", (await _api.FedAsync("group park app-g orders:0:5")).Errors, StringComparison.Ordinal);
        Assert.Equal(0, (await _api.FedAsync("group park app-g orders:0:5 --region us")).Code);
        Assert.Equal(["us stores", "us advances, held: True"], _changes);
        Assert.Empty(_api.Ledger.Image.Tenants.Find("demo")!.Groups);
    }

    [Fact]
    public async Task Calls_and_answers_that_are_larger_than_a_message_reach_another_machine_unchanged()
    {
        var record = new LogRecord(1, 2, null, new byte[5 * 1024 * 1024], [new("empty", []), new("none", null)], 3);
        var answer = new GroupAnswer { Refusal = new(409, "no"), Logs = [new(new("t", 1), new(2, 3), 4)], Page = new([record], 5), Stored = [new(6, true)], Offset = 7 };
        var received = new List<GroupCall>();
        var us = new FakeRegion("us")
        {
            OnGroupCall = call =>
            {
                received.Add(call);
                return call is GroupCall.Append ? answer : new();
            },
        };
        var peers = new PeerOptions { Ledger = _api.Ledger, Region = () => us, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, CancellationToken.None);
        using var region = new RemoteRegion(new("us"), new PeerChannel(server.Url), Clock.System);

        var back = await region.CallGroupsAsync(new GroupCall.Append(new("t", 1), [record]), CancellationToken.None);
        Assert.All([((GroupCall.Append)received[0]).Records[0], back.Page!.Records[0]], copy => Assert.True(copy.Value.SequenceEqual(record.Value)));
        Assert.Empty(Differences.Between(
            answer with { Page = new([record with { Value = null }], 5) },
            back with { Page = back.Page with { Records = [back.Page.Records[0] with { Value = null }] } }));

        GroupCall[] calls =
        [
            new GroupCall.ReadLogs(["t"], 1), new GroupCall.ReadRecords(new("t", 1), 2, 3, 4, true), new GroupCall.StoreDeadLetters(new("t", 1), [], true),
            new GroupCall.SetOffsets("g", true, [new(new("t", 1), 2)]), new GroupCall.Advance("g", 1, new(new("t", 2), 3), 4), new GroupCall.Delete("g", 1),
        ];
        foreach (var call in calls)
        {
            await region.CallGroupsAsync(call, CancellationToken.None);
            Assert.Empty(Differences.Between(call, received[^1]));
        }
    }

    /// <summary>A region with the group app-g, in which all topics exist.</summary>
    private FakeRegion Region(string name, long offset, long end = 10, int members = 0, bool refuses = false) => new(name)
    {
        Groups =
        [
            new GroupResource
            {
                Tenant = "demo", Name = "app-g", IsActiveInSeveralRegions = false,
                Regions = [new() { Region = name, State = "Empty", Members = members, Lag = end - offset, Positions = [new("orders", 0, offset, end)] }],
            },
        ],
        OnGroupCall = call => call switch
        {
            GroupCall.ReadLogs read => new() { Logs = [.. read.Topics.Select(topic => new PartitionLog(new(topic, 0), new(0, end), -1))] },
            GroupCall.ReadRecords read => new() { Page = new([new(read.From, 0, null, [1], [])], read.From + 1) },
            _ when refuses => new() { Refusal = new(503, "not yet") },
            _ => Note(name, call),
        },
    };

    private GroupAnswer Note(string region, GroupCall call)
    {
        _changes.Enqueue(call switch
        {
            GroupCall.SetOffsets set => $"{region} sets {set.Offsets[0].Offset}",
            GroupCall.StoreDeadLetters => $"{region} stores",
            GroupCall.Advance => $"{region} advances, held: {_api.Ledger.Image.Tenants.Find("demo")!.Groups["app-g"].HeldUntilMs > 0}",
            _ => $"{region} deletes",
        });
        return new() { Stored = [new(0, IsNew: true)] };
    }
}
