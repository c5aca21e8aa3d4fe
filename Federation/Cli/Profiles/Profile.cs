namespace Federation.Cli.Profiles;

/// <summary>An HTTP address of a region. A region can have several.</summary>
/// <param name="Name">The region's name; null if it is not known.</param>
internal sealed record ProfileRegion(string? Name, string Url)
{
    public override string ToString() => Name is null ? Url : $"{Name} ({Url})";
}

/// <summary>How `fed` reaches one federation, and as whom. Files are named by their full paths.</summary>
internal sealed record Profile
{
    /// <summary>In the order in which they are tried.</summary>
    public required ProfileRegion[] Regions { get; init; }

    /// <summary>The tenant of commands that name none.</summary>
    public string? Tenant { get; init; }

    /// <summary>The file with the CA certificates.</summary>
    public string? Authority { get; init; }

    public string? Token { get; init; }

    public string? TokenFile { get; init; }

    public string? Certificate { get; init; }

    public string? Key { get; init; }

    /// <summary>Whether one of the regions has this scheme, host and port.</summary>
    public bool Has(string url) => Array.Exists(Regions, region => Uri.Compare(
        HttpAddress.Parse(region.Url), HttpAddress.Parse(url), UriComponents.SchemeAndServer, UriFormat.UriEscaped,
            StringComparison.Ordinal) == 0);
}

/// <summary>All profiles of a user.</summary>
/// <param name="Current">The one that is used unless a command names another; null if there is none.</param>
internal sealed record ProfileFile(Dictionary<string, Profile> Profiles, string? Current = null)
{
    /// <summary>In the place of a profile's name: use no profile.</summary>
    public const string None = "none";

    /// <summary>Throws <see cref="CliException"/> if there is no such profile.</summary>
    public Profile Find(string name) => Profiles.GetValueOrDefault(name)
        ?? throw new CliException($"there is no profile '{name}'. See `fed profile list`.", ExitCode.NotFound);

    /// <summary>Adds or replaces a profile. The first one becomes the current one.</summary>
    public ProfileFile With(string name, Profile profile) => new(new(Profiles) { [name] = profile }, Profiles.Count == 0 ? name : Current);

    public ProfileFile Without(string name) => new(Profiles.Where(one => one.Key != name).ToDictionary(), Current == name ? null : Current);
}
