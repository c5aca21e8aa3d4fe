using Federation.Bridge;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Gateway;
using Federation.Standalone.Regions;
using Kernel.Ids;

namespace Federation.Standalone.Parts;

/// <summary>Records over HTTP and gRPC, through the gateway of this process.</summary>
internal sealed class BridgePart : IRegionPart
{
    private BridgePart(BridgeNode node) => Node = node;

    public BridgeNode Node { get; }

    public static async Task<BridgePart> StartAsync(RegionContext context, HttpRole role, GatewayNode gateway, CancellationToken cancel)
    {
        var (listeners, logger) = (context.Options.Gateways[0].SharedListeners, context.Logger("bridge"));
        var options = new BridgeOptions
        {
            Open = role.AllowsAnonymous ? gateway.OpenInMemory : null,
            OpenAddresses = [.. listeners.Where(static listener => listener.Security is ListenerSecurity.Open or ListenerSecurity.Tls).Select(static listener => listener.Bind.Address)],
            Sasl = gateway.SaslInMemory,
            Certificates = gateway.CertificatesInMemory,
            HttpsTakesCertificates = TrustsTenants(role.Https),
            Grpc = role.Grpc is not { } grpc ? null : new(grpc.Bind)
            {
                Advertised = grpc.Url,
                Encrypt = grpc.Secure(logger),
                TakesCertificates = TrustsTenants(grpc),
                IdleTimeout = role.IdleTimeout,
                ProxyNetworks = grpc.ProxyNetworks,
            },
            Origins = role.Origins,
            Urls = [role.Listener.Url.AbsoluteUri, (role.Https ?? role.Listener).Url.AbsoluteUri],
            Secret = context.Federation.Secret,
            IsRevoked = pass => pass.IsRevoked(context.Ledger.Image, context.Federation.HasOperator),
            Registry = () => GatewayPart.RegistryOf(context, context.Region),
            SecureConnections = context.Federation.SecureConnections,
            IsMirror = IsMirror,
            HasHostAcls = tenant => context.Ledger.Image.Tenants.Find(tenant)?.Acls.NamesHosts != false,
            FindsKeys = () => context.Ledger.HasSafeDefaults,
            IsHomeOnKafka = IsHomeOnKafka,
            NoteKey = (tenant, topic) => gateway.LastUses.Note(new(tenant, Core.Tenancy.Accounts.UseKind.Key, topic)),
            IsActiveActive = (tenant, topic) =>
                context.Ledger.Image.ActiveActive.GetValueOrDefault(QualifiedName.Of(tenant, topic)) is { Regions.Length: > 1 },
            Examine = context.Federation.Control.Doctor.ExamineAsync,
            IsReady = () => gateway.IsReady,
            Clock = context.Clock,
            Logger = logger,
        };
        return new(await BridgeNode.StartAsync(options, cancel).ConfigureAwait(false));

        bool IsMirror(string tenant, string topic)
        {
            var image = context.Ledger.Image;
            if (image.AttachedAs(tenant, topic) is { } grant)
            {
                return image.NeedsCopy(grant, context.Region) || gateway.Options.HomeOfCopy(grant.ClusterName) is not null;
            }

            var name = ActiveActiveTopic.NameIn(context.Region, image, new(tenant), topic) ?? topic;
            return gateway.Options.HomeOfCopy(QualifiedName.Of(tenant, name)) is not null;
        }

        bool IsHomeOnKafka(string tenant, string topic)
        {
            var image = context.Ledger.Image;
            var name = ActiveActiveTopic.NameIn(context.Region, image, new(tenant), topic) ?? topic;
            return image.Topics.GetValueOrDefault(QualifiedName.Of(tenant, name)) is { } federated
                ? federated.IsOnKafka(federated.Home)
                : context.Clusters.Of(tenant).Kind == ClusterKind.ApacheKafka;
        }

        // Another CA, such as that of the operators, may sign any name.
        bool TrustsTenants(ListenerOptions? own) => own?.Certificate?.ClientAuthority is { } authority
            && listeners.Any(listener => listener.Security == ListenerSecurity.Mtls && listener.Certificate?.ClientAuthority == authority);
    }

    public void WriteMetrics(TextWriter writer, string labels) => Node.WriteMetrics(writer, labels);

    public ValueTask DisposeAsync() => Node.DisposeAsync();
}
