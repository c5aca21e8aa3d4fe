using System.Globalization;
using Federation.Core.Homes;
using Federation.Core.Mirroring;

namespace Federation.Core.Regions;

/// <summary>
/// The setting `max-round-trip`. Leases and timeouts between regions are written for its default, and grow with it.
/// <para>Processes announce the setting in the ledger. A lease follows the shortest announced value, and the wait for its end the longest.
/// A process that lowers its value also announces the former one, until leases of that length have ended.</para>
/// </summary>
internal readonly record struct RoundTrip
{
    public const int DefaultMs = 300;
    public const int MaxMs = 1_000;

    // The names among a process's announced addresses.
    private const string Present = "max-round-trip-ms";
    private const string Former = "former-round-trip-ms";

    // A new connection with TLS, the call, and two lost packets.
    private const int TripsOfCall = 7;
    private readonly int _extraMs;

    /// <summary>Values below the default count as the default: timeouts also have to cover slow disks and busy processors.</summary>
    public RoundTrip(TimeSpan time) => _extraMs = (int)Math.Clamp(time.TotalMilliseconds, DefaultMs, MaxMs) - DefaultMs;

    public int Ms => DefaultMs + _extraMs;

    /// <summary>For the length of a lease: the shortest value of all control processes.</summary>
    public static RoundTrip Shortest(FederationImage image)
    {
        RoundTrip? shortest = null;
        foreach (var (_, node) in image.Nodes)
        {
            if (node.Addresses.ContainsKey(ActiveRoles.Control) && Read(node, Present) is var own && own.Ms <= (shortest?.Ms ?? MaxMs))
            {
                shortest = own;
            }
        }

        return shortest ?? default;
    }

    /// <summary>For waiting until a lease has ended, or another region has answered: the longest value of all processes.</summary>
    public static RoundTrip Longest(FederationImage image)
    {
        RoundTrip longest = default;
        foreach (var (_, node) in image.Nodes)
        {
            longest = Longer(longest, Longest(node));
        }

        return longest;
    }

    /// <summary>The longest value that a process announces.</summary>
    public static RoundTrip Longest(RegionNode? node) => node is null ? default : Longer(Read(node, Present), Read(node, Former));

    /// <summary>Whether a lease that was requested with one image is too long for the image after its renewal.</summary>
    public static bool WasLowered(FederationImage before, FederationImage after) => Shortest(after).Ms < Shortest(before).Ms;

    /// <summary>A time that grows in proportion to the round trip.</summary>
    public TimeSpan Scale(TimeSpan atDefault) => TimeSpan.FromTicks(atDefault.Ticks * Ms / DefaultMs);

    /// <summary>A link's settings with its timeouts for this round trip.</summary>
    public MirrorSettings Scale(MirrorSettings link) =>
        link with { SilenceLimit = Scale(link.SilenceLimit), ConnectLimit = Scale(link.ConnectLimit) };

    /// <summary>The timeout of one call, of which only the part for the network grows.</summary>
    public TimeSpan Extend(TimeSpan atDefault) => atDefault + TimeSpan.FromMilliseconds(TripsOfCall * _extraMs);

    /// <summary>What a process with this value adds to its addresses. Nothing at the default.</summary>
    /// <param name="former">The value with which leases may still run.</param>
    public IEnumerable<KeyValuePair<string, string>> Announce(RoundTrip former = default)
    {
        if (Ms > DefaultMs)
        {
            yield return new(Present, Ms.ToString(CultureInfo.InvariantCulture));
        }

        if (former.Ms > Ms)
        {
            yield return new(Former, former.Ms.ToString(CultureInfo.InvariantCulture));
        }
    }

    private static RoundTrip Longer(RoundTrip a, RoundTrip b) => a.Ms > b.Ms ? a : b;

    private static RoundTrip Read(RegionNode node, string name) =>
        node.Addresses.TryGetValue(name, out var text) && int.TryParse(text, CultureInfo.InvariantCulture, out var ms)
            ? new(TimeSpan.FromMilliseconds(ms))
            : default;
}
