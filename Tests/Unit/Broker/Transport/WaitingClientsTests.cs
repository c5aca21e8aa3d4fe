using System.Diagnostics;
using System.Net;
using Protocol.Transport.Connections;

namespace Tests.Unit.Transport;

/// <summary>The order in which new connections are served, and when.</summary>
public class WaitingClientsTests
{
    [Fact]
    public void One_address_gets_a_burst_and_then_its_own_rate()
    {
        var waiting = new WaitingClients<string>(new(PerSecond: 1000, PerSecondAndAddress: 10, Burst: 2));
        Add(waiting, address: 1, "a", "b", "c", "d");

        Assert.Equal([("a", 0), ("b", 0), ("c", 100), ("d", 200)], Serve(waiting));
    }

    [Fact]
    public void Addresses_take_turns_at_the_rate_of_the_listener()
    {
        var waiting = new WaitingClients<string>(new(PerSecond: 10, PerSecondAndAddress: 10, Burst: 1));
        Add(waiting, address: 1, "a1", "a2", "a3");
        Add(waiting, address: 2, "b1", "b2");
        Add(waiting, address: 3, "c1");

        Assert.Equal([("a1", 0), ("b1", 100), ("c1", 200), ("a2", 300), ("b2", 400), ("a3", 500)], Serve(waiting));
    }

    [Fact]
    public void A_client_does_not_wait_for_the_flood_from_another_address()
    {
        var waiting = new WaitingClients<string>(new(PerSecond: 1000, PerSecondAndAddress: 250, Burst: 1));
        Add(waiting, address: 1, [.. Enumerable.Repeat("flood", 10_000)]);
        Add(waiting, address: 2, "other");

        Assert.Equal(("other", 1), Serve(waiting)[1]);
    }

    [Theory]
    [InlineData(1000, 1)]
    [InlineData(1, 1000)]
    public void A_client_that_would_wait_too_long_is_refused_unless_it_is_the_first_of_its_address(int perSecond, int perAddress)
    {
        var waiting = new WaitingClients<string>(new(perSecond, perAddress, Burst: 1));
        Add(waiting, address: 1, [.. Enumerable.Repeat("flood", WaitingClients<string>.MaxWaitSeconds)]);

        Assert.False(waiting.TryAdd(new IPAddress(1), "refused", now: 0));
        Assert.True(waiting.TryAdd(new IPAddress(2), "other", now: 0));
        Assert.Equal(WaitingClients<string>.MaxWaitSeconds + 1, waiting.TakeAll().Count);
        Assert.Null(waiting.NextTurn);
    }

    [Fact]
    public void First_clients_of_addresses_have_a_limit_too()
    {
        var waiting = new WaitingClients<string>(new(PerSecond: 1, PerSecondAndAddress: 1, Burst: 1));

        Assert.Equal(2 * WaitingClients<string>.MaxWaitSeconds, Enumerable.Range(0, 1000).Count(address => waiting.TryAdd(new IPAddress(address), "client", now: 0)));
    }

    [Fact]
    public void A_client_that_has_given_up_uses_no_turn()
    {
        var waiting = new WaitingClients<string>(new(PerSecond: 10, PerSecondAndAddress: 10, Burst: 1));
        Add(waiting, address: 1, "a", "gone", "gone", "b");

        Assert.Equal([("a", 0), ("gone", 100), ("gone", 100), ("b", 100)], Serve(waiting));
    }

    [Fact]
    public void Quiet_addresses_are_forgotten()
    {
        var waiting = new WaitingClients<string>(new(PerSecond: 10, PerSecondAndAddress: 10, Burst: 1));
        for (var second = 0; second < 10_000; second++)
        {
            Assert.True(waiting.TryAdd(new IPAddress(second), "client", second * Stopwatch.Frequency));
            Assert.True(waiting.TryPeek(second * Stopwatch.Frequency, out _));
            waiting.RemoveNext(second * Stopwatch.Frequency, isServed: true);
        }

        Assert.InRange(waiting.AddressCount, 1, 100);
    }

    private static void Add(WaitingClients<string> waiting, int address, params string[] clients) =>
        Assert.All(clients, client => Assert.True(waiting.TryAdd(new IPAddress(address), client, now: 0)));

    /// <summary>Takes each client as early as possible. Returns the clients with their times.</summary>
    private static List<(string Client, int Ms)> Serve(WaitingClients<string> waiting)
    {
        List<(string, int)> served = [];
        var now = 0L;
        while (waiting.NextTurn is { } turn)
        {
            Assert.False(waiting.TryPeek(turn - 1, out _));
            now = Math.Max(now, turn);
            Assert.True(waiting.TryPeek(now, out var client));
            waiting.RemoveNext(now, isServed: client != "gone");
            served.Add((client, (int)Math.Round(Stopwatch.GetElapsedTime(0, now).TotalMilliseconds)));
        }

        return served;
    }
}
