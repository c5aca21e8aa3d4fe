using Federation.Core.Health;
using Federation.Core.Tenancy.Authentication.Tokens;
using Federation.Standalone.Regions;
using Protocol.Transport;
using SchemaRegistry.Service.Tenants;

namespace Federation.Standalone.Parts;

/// <summary>Reports mistakes in the files that a process reads again when they change: operators, tenants, keys and certificates.</summary>
internal sealed class AccessFilesPart : IRegionPart
{
    private readonly List<Func<string?>> _problems;

    public AccessFilesPart(RegionContext context)
    {
        var (federation, region) = (context.Federation, context.Options);
        var tenants = (federation.Tenants as RegistryTenants)?.Listed as WatchedTenantDirectory;
        var authorities = region.Listeners.Select(static pair => pair.Listener.Certificate?.ClientAuthority)
            .Append(federation.Tls?.Files.Authority).OfType<string>().Distinct();
        var keys = region.Gateways.Select(static gateway => gateway.Tokens).Where(static tokens => tokens is { KeysUrl: null })
            .Select(static tokens => tokens!.KeysFile).Distinct();
        _problems =
        [
            () => federation.Operators?.Problem,
            () => tenants?.Problem,
            .. authorities.Select(file => Watch([file], () => TrustedAuthorities.Read(file))),
            .. keys.Select(file => Watch([file], () => SigningKeys.Parse(File.ReadAllBytes(file)))),
            .. CertificatePart.FilesOf(region, federation.Tls?.Files).Distinct()
                .Select(files => Watch([files.Certificate, files.Key], () => new TlsClient(files, authority: null))),
        ];

        // The listeners that use these files log their problems.
        Func<string?> Watch(string[] paths, Func<object> read)
        {
            var files = new WatchedFiles<object>(paths, read, renewed: null, static _ => { }, context.Clock.Provider);
            return () => files.Problem is { } why && !why.Contains(paths[0], StringComparison.Ordinal)
                ? $"{paths[0]}: {why}"
                : files.Problem;
        }
    }

    public IReadOnlyList<Finding> Findings() =>
    [
        .. _problems.Select(static problem => problem()).OfType<string>()
            .Select(static problem => FindingKind.AccessFileInvalid.About(FindingSubject.OwnRegion, problem)),
    ];

    public ValueTask DisposeAsync() => default;
}
