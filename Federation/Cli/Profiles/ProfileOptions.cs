using System.CommandLine;
using Protocol.Contracts.Control;

namespace Federation.Cli.Profiles;

/// <summary>The options that set the parts of a profile.</summary>
internal static class ProfileOptions
{
    /// <summary>How many addresses of one region are discovered. Each one that hangs delays the use of the next region.</summary>
    private const int MachinesOfRegion = 3;

    private static readonly Option<string[]> Regions = new("--region")
    {
        Description = "NAME=URL: a region's HTTP address. Repeat it for all addresses, in the order in which to try them",
    };

    private static readonly Option<string?> Tenant = new("--tenant") { Description = "The tenant of commands that name none" };
    private static readonly Option<string?> Authority = new("--authority") { Description = "A file with the CA certificates to trust" };
    private static readonly Option<string?> TokenFile = new("--token-file") { Description = "A file with the operator's token" };
    private static readonly Option<string?> Certificate = new("--certificate") { Description = "A file with the operator's certificate" };
    private static readonly Option<string?> Key = new("--key") { Description = "A file with that certificate's key" };

    public static Option<bool> Discover { get; } = new("--discover") { Description = "Ask the first region for the regions to add" };

    public static Command AddTo(Command command)
    {
        Array.ForEach<Option>([Regions, Tenant, Authority, TokenFile, Certificate, Key], command.Add);
        return command;
    }

    /// <param name="before">Null for a new profile.</param>
    public static async Task<Profile> ApplyAsync(ParseResult parsed, Profile? before, CancellationToken cancel)
    {
        var run = Invocation.Of(parsed);
        ProfileRegion[] named = [.. (parsed.GetValue(Regions) ?? []).Select(RegionOf)];
        if (CommandTree.TextOf(parsed, CommandTree.Url) is not null && (named.Length > 0 || before is not null))
        {
            throw new CliException("leave out --url, and name all addresses with --region NAME=URL", ExitCode.Usage);
        }

        var profile = before ?? new() { Regions = [new(null, UrlOf(run.NamedUrl ?? HttpAddress.Default))] };
        profile = profile with
        {
            Regions = named.Length > 0 ? named : profile.Regions,
            Tenant = (parsed.GetValue(Tenant) ?? profile.Tenant) is [_, ..] tenant ? tenant : null,
            Authority = PathOf(parsed, Authority, profile.Authority),
            Token = parsed.GetValue(TokenFile) is null ? profile.Token : null,
            TokenFile = PathOf(parsed, TokenFile, profile.TokenFile),
            Certificate = PathOf(parsed, Certificate, profile.Certificate),
            Key = PathOf(parsed, Key, profile.Key),
        };
        try
        {
            var discovers = before is null ? named.Length == 0 : parsed.GetValue(Discover);
            return discovers ? await DiscoverAsync(run, profile, cancel).ConfigureAwait(false) : profile;
        }
        catch (CliException e) when (before is null && e.ExitCode == ExitCode.Denied)
        {
            run.Say("the region names the others only to operators. When you have signed in, `fed profile set --discover` adds them");
            return profile;
        }
    }

    /// <summary>Adds the regions that the profile's first address knows.</summary>
    public static async Task<Profile> DiscoverAsync(Invocation run, Profile profile, CancellationToken cancel)
    {
        var first = HttpAddress.Parse(profile.Regions[0].Url);
        using var client = new ControlClient(first, settings: name => run.SettingOf(profile, name));
        var (status, _) = await client.SendAsync(RegionCalls.Status(), cancel).ConfigureAwait(false);
        List<ProfileRegion> all = [profile.Regions[0] with { Name = status.SeenFrom }, .. profile.Regions[1..]];
        foreach (var region in status.Regions.Where(region => !all.Exists(known => known.Name == region.Name)))
        {
            if (AddressOf(region, first) is { } url)
            {
                all.Add(new(region.Name, url));
            }
            else
            {
                run.Say($"region {region.Name} has announced no {first.Scheme} address, so it is left out: see --region");
            }
        }

        foreach (var region in status.Regions.Where(static region => region.OtherAddresses is not null))
        {
            var own = all.FindAll(known => known.Name == region.Name);
            var more = region.OtherAddresses!.Select(UrlOf).Prepend(AddressOf(region, first) ?? "").Except(own.Select(known => known.Url))
                .Where(url => url.StartsWith($"{first.Scheme}:", StringComparison.Ordinal)).Take(MachinesOfRegion - own.Count);
            var end = own.Count == 0 ? all.Count : all.IndexOf(own[^1]) + 1;
            all.InsertRange(end, more.Select(url => new ProfileRegion(region.Name, url)));
        }

        return profile with { Regions = [.. all] };
    }

    /// <summary>A region's address; null if it would lack the TLS of the address that the user has chosen.</summary>
    public static string? AddressOf(RegionStatus region, Uri chosen)
    {
        string?[] announced = [region.Http, region.Https];
        var secure = Array.Find(announced, static url => url?.StartsWith("https:", StringComparison.Ordinal) == true);
        return (chosen.Scheme == Uri.UriSchemeHttps ? secure : region.Http ?? secure) is { } found ? UrlOf(found) : null;
    }

    private static string UrlOf(string text) => HttpAddress.Parse(text).AbsoluteUri.TrimEnd('/');

    private static ProfileRegion RegionOf(string text) => text.Split('=', 2) is [[_, ..] name, var url]
        ? new(RegionNames.Of(name), UrlOf(url))
        : throw new CliException($"--region {text}: write NAME=URL, as eu=https://eu.example:8443", ExitCode.Usage);

    private static string? PathOf(ParseResult parsed, Option<string?> option, string? before) => parsed.GetValue(option) switch
    {
        null => before,
        "" => null,
        var file when File.Exists(file) => Path.GetFullPath(file),
        _ => throw new CliException($"{option.Name} names no file that exists", ExitCode.Usage),
    };
}
