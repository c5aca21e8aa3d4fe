namespace Federation.Cli.Profiles;

/// <summary>Which address of a profile a command uses: the first one that answers. One owner.</summary>
/// <param name="probe">Returns why an address does not answer within a time; null if it does.</param>
internal sealed class RegionChoice(ProfileRegion[] regions, Func<Uri, TimeSpan, CancellationToken, Task<string?>> probe, Action<string> say)
{
    /// <summary>A region answers the probe from memory.</summary>
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(5);

    private readonly List<string> _lost = [];
    private bool _isChosen = regions.Length == 1;
    private int _at;

    public Uri Address => HttpAddress.Parse(regions[_at].Url);

    /// <summary>Giving up the last address gains nothing, and the region that is left is busiest when a failover is needed.</summary>
    private TimeSpan Patience => _at + 1 == regions.Length ? ControlClient.RequestTimeout : ProbeTimeout;

    /// <summary>Finds an address that answers, so that no change is sent to a region that hangs.</summary>
    /// <param name="isRegional">Whether the request would mean something else in another region.</param>
    public async Task<Uri> ChooseAsync(bool isRegional, CancellationToken cancel)
    {
        var isNew = !_isChosen;
        while (!_isChosen && await probe(Address, Patience, cancel).ConfigureAwait(false) is { } why)
        {
            if (!TryLeave(why))
            {
                throw new CliException($"no address of the profile answers: {string.Join("; ", _lost)}", ExitCode.Unreachable);
            }
        }

        _isChosen = true;
        var isFirstRegion = _at == 0 || (regions[0].Name is { } first && regions[_at].Name == first);
        if (isRegional && !isFirstRegion)
        {
            throw new CliException(
                $"{_lost[0]}. This command depends on the region that runs it, so it was not sent to another one. "
                    + $"To run it in {regions[_at].Name ?? "the next region"}, add --url {regions[_at].Url}",
                ExitCode.Unreachable);
        }

        if (isNew && _at > 0)
        {
            say($"{string.Join("; ", _lost)}. Using {regions[_at]}");
        }

        return Address;
    }

    /// <summary>Gives up the present address. False if it is the last one.</summary>
    public bool TryLeave(string why)
    {
        _lost.Add($"{regions[_at]} is unreachable: {why}");
        if (_at + 1 == regions.Length)
        {
            return false;
        }

        (_at, _isChosen) = (_at + 1, false);
        return true;
    }
}
