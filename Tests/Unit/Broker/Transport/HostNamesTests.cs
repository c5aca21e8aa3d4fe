using System.Net;
using System.Net.Sockets;
using Protocol.Transport;

namespace Tests.Unit.Transport;

public class HostNamesTests
{
    private static readonly IPAddress[] First = [IPAddress.Parse("10.0.0.1")];
    private static readonly IPAddress[] Second = [IPAddress.Parse("10.0.0.2")];

    [Fact]
    public async Task The_last_known_addresses_are_used_while_the_name_servers_fail_or_are_silent()
    {
        var host = $"{Guid.NewGuid()}.test";
        Assert.Equal(First, await FindAsync(host, () => Task.FromResult(First)));
        Assert.Equal(First, await FindAsync(host, () => Task.FromException<IPAddress[]>(new SocketException((int)SocketError.TryAgain))));
        Assert.Equal(First, await FindAsync(host, () => new TaskCompletionSource<IPAddress[]>().Task));
        Assert.Equal(Second, await FindAsync(host, () => Task.FromResult(Second)));
        Assert.Equal(Second, await FindAsync(host, () => Task.FromException<IPAddress[]>(new SocketException((int)SocketError.TryAgain))));
    }

    [Fact]
    public async Task A_host_that_does_not_exist_or_was_never_known_is_an_error()
    {
        var host = $"{Guid.NewGuid()}.test";
        await Assert.ThrowsAsync<SocketException>(() => FindAsync(host, () => Task.FromException<IPAddress[]>(new SocketException((int)SocketError.TryAgain))));
        await Assert.ThrowsAsync<SocketException>(() => FindAsync(host, () => Task.FromResult<IPAddress[]>([])));
        await FindAsync(host, () => Task.FromResult(First));
        await Assert.ThrowsAsync<SocketException>(() => FindAsync(host, () => Task.FromException<IPAddress[]>(new SocketException((int)SocketError.HostNotFound))));
    }

    /// <summary>Nothing refuses a connection to a machine that is gone.</summary>
    [Fact]
    public async Task An_address_that_does_not_answer_keeps_nobody_from_the_next_one()
    {
        var connected = HostNames.TryEachAsync(
            [.. First, .. Second],
            async (address, end) =>
            {
                await Task.Delay(address.Equals(First[0]) ? Timeout.InfiniteTimeSpan : TimeSpan.Zero, end);
                return address;
            },
            CancellationToken.None);
        Assert.Equal(Second[0], await connected.WaitAsync(Frames.Patience));
        await Assert.ThrowsAsync<SocketException>(() => HostNames.TryEachAsync(
            [.. First, .. Second], (_, _) => Task.FromException<IPAddress>(new SocketException((int)SocketError.ConnectionRefused)), CancellationToken.None));
    }

    private static Task<IPAddress[]> FindAsync(string host, Func<Task<IPAddress[]>> answer) => HostNames.FindAsync(host, (_, _) => answer(), CancellationToken.None);
}
