using Federation.Cli.Machines;
using Federation.Control.Http;
using Federation.Standalone.Run;
using Tests.Unit.Transport;

namespace Tests.Unit.Operations;

/// <summary>What `fed run --check` says about the mistakes that are made most often in a region's configuration.</summary>
public sealed class ConfigCheckTests(ConfigCheckTests.NamedFiles files) : IClassFixture<ConfigCheckTests.NamedFiles>
{
    private const string Region = "region: eu-west\n";
    private const string Clients = Region + "gateway:\n  listeners:\n    clients: ";
    private const string Certificates = Clients + "\n      security: sasl\n      advertise: 127.0.0.1\n      certificates:\n        - ";
    private const string Http = Region + "http:\n  listeners:\n    http: ";
    private const string Brokers = Region + "broker: {controllers: [";
    private const string Property = Region + "broker:\n  properties:\n    ";
    private const string OpenBroker = "broker: {listeners: {internal: {security: open}}}\n";
    private const string OpenServices = "\nFED_LINK_LISTENERS_LINK_SECURITY=open\nFED_CONTROL_LISTENERS_PEERS_SECURITY=open"
        + "\nFED_QUOTA_LISTENERS_QUOTA_SECURITY=open" + OpenToClients;

    private const string OpenToClients = "\nFED_GATEWAY_LISTENERS_CLIENTS_SECURITY=open\nFED_HTTP_LISTENERS_HTTP_SECURITY=open"
        + "\nFED_CONTROL_LISTENERS_API_SECURITY=open\nFED_REGISTRY_LISTENERS_REGISTRY_SECURITY=open";

    private const string Outside = Region + "host: eu.example\nbind: '*'\n" + OpenBroker;
    private const string Admins = "control: {operators: {folder}/operators}\n";
    private const string ListenForm = "write address:port with a port from 1 to 65535, as 0.0.0.0:9092, [::]:9092 or *:9092";
    private const string AddressForm =
        "write host:port with a port from 1 to 65535, and brackets around an IPv6 address, as eu-west.example:9092 or [fd00::7]:9092";

    /// <summary>Each configuration has these mistakes and no others. Lines that begin with FED_ are environment variables.</summary>
    [Theory]

    // YAML
    [InlineData(Region + "\thost: eu.example\n\tbind: '*'", "region.yaml:2: the line begins with a tab; write spaces\nregion.yaml:3: the line begins with a tab; write spaces")]
    [InlineData(Region + "  host: eu.example", "region.yaml:2: host is indented below region, which has a value; begin both in the same column")]
    [InlineData(
        Region + "gateway:\n    number: 1\n  listeners: {}",
        "region.yaml:4: listeners begins in column 3, where no setting above it begins; settings that belong together begin in the same column")]
    [InlineData(Region + "host:eu.example\nbind: '*'", "region.yaml:2: host needs a space after the colon, as `host: value`")]
    [InlineData(Region + "bind: *", "region.yaml:2: bind has a value that means something else in YAML; put it in quotes, as `bind: \"…\"`")]
    [InlineData(Region + "host: \"eu.example", "region.yaml:2: host has a quote that is not closed; write \" at the end of the value")]
    [InlineData("- region", "region.yaml:1: settings are expected, as `region: eu-west`")]

    // Names of settings
    [InlineData(Region + "gatway: {}", "region.yaml:2: gatway is not known; did you mean gateway?")]
    [InlineData(Region + "gateway:\nlisteners:\n  clients: {}", "region.yaml:3: listeners is not known here, but in gateway; check the indentation")]
    [InlineData(
        Clients + "\n    advertise: eu.example:9092",
        "region.yaml:5: gateway.listeners.advertise is not known here, but in gateway.listeners.clients; check the indentation")]
    [InlineData(Region + "data: a\ndata: b", "region.yaml:3: data is in line 2 already; write it once")]
    [InlineData(Region + "control: {admin-token: null}", "region.yaml:2: control.admin-token has no value; write one, or remove the line")]
    [InlineData(Region + "data:", "region.yaml:2: data has no value; write one, or remove the line")]
    [InlineData(Region + "FED_BROKER_FLUHS=os", "FED_BROKER_FLUHS: this variable sets nothing; did you mean FED_BROKER_FLUSH?")]
    [InlineData(Region + "FED_BROKER_FLUSH=always", "FED_BROKER_FLUSH: broker.flush 'always' is not possible; write batch or os")]

    // Load balancers
    [InlineData(
        Clients + "{proxy-networks: [10.0.0.0/8, 'fd00::/8']}",
        "region.yaml:4: gateway.listeners.clients.proxy-networks has no effect without `proxy-protocol: true`; add that, or remove the line")]
    [InlineData(
        Clients + "{proxy-protocol: true, proxy-networks: []}",
        "region.yaml:4: gateway.listeners.clients.proxy-networks is empty; name the networks of the load balancers, as [10.0.0.0/24]. "
        + "Every client in them can choose the address that ACLs see")]
    [InlineData(
        Clients + "{proxy-protocol: true, proxy-networks: [10.1.2.3/8]}",
        "region.yaml:4: gateway.listeners.clients.proxy-networks '10.1.2.3/8' is not a network; write its first address and the length of its prefix, as 10.0.0.0/8 or fd00::/8")]
    [InlineData(
        Http + "{proxy-protocol: true}",
        "region.yaml:4: http.listeners.http.proxy-protocol is only for the gateway's Kafka listeners; remove the line, and let the load balancer connect to this port without "
        + "the PROXY protocol")]
    [InlineData(Clients + "{advertise-inside: 9092}", "region.yaml:4: gateway.listeners.clients.advertise-inside '9092' is not an address; " + AddressForm)]

    // The region and its roles
    [InlineData("data: a", "region.yaml:1: region is missing; write the region's name, as `region: eu-west`")]
    [InlineData("region: EU_West", "region.yaml:1: region 'EU_West' is not a region's name: 1 to 32 of a-z, 0-9 and '-', beginning with a letter")]
    [InlineData(Region + "roles: broker", "region.yaml:2: roles takes a list, as `roles: [a, b]`")]
    [InlineData(
        Region + "roles: [broker, gatway]\ncontrol-nodes: {eu-west: a}",
        "region.yaml:2: roles 'gatway' is not a role; did you mean gateway? Possible are broker, controller, gateway, control, link, registry, http, quota, witness")]
    [InlineData(
        "region: third\nroles: [broker, witness]\ncontrol-nodes: {eu: a, us: b, third: c}", "region.yaml:2: roles witness is for a process that does nothing else; remove it, or the other roles")]
    [InlineData(
        "region: third\nroles: [witness]\ncontrol-nodes: {eu: a, us: b, ap: c}",
        "region.yaml:3: control-nodes needs at least 3 nodes for the role witness, with this one; name it third, as in `region`")]
    [InlineData(Region + "roles: [broker, link]\ncontrol-nodes: {eu-west: a}",
        "region.yaml:2: roles has link without control, so this process needs a name that differs from the region's; add it, as `node: eu-west-link-1`")]
    [InlineData(Region + "roles: [broker, control]", "region.yaml:2: roles has control, which needs link in the same process; add that role")]
    [InlineData(
        Region + "roles: [gateway]\ncontrol-nodes: {eu-west: a}",
        "region.yaml:1: cluster is missing: without the role broker, name the region's brokers, as `cluster: {bootstrap: [\"broker-1:19092\"]}`")]
    [InlineData(
        Region + "roles: [gateway]\ncontrol-nodes: {eu-west: a}\ncluster: {bootstrap: ['kafka:9093'], security: sasl, user: federation}",
        "region.yaml:4: cluster.password is missing; write the credential with which this process signs in at the brokers")]
    [InlineData(
        Region + "cluster: kafka",
        "region.yaml:2: cluster is kafka, but no setting names Kafka's brokers; add them, as `kafka: {bootstrap: [\"kafka-1:9092\"]}`")]
    [InlineData(Region + "cluster: kafak\nkafka: {bootstrap: ['kafka-1:9092']}", "region.yaml:2: cluster 'kafak' is not possible; write kafka")]
    [InlineData(
        Region + "kafka: {bootstrap: ['kafka-1:9092']}",
        "region.yaml:2: kafka has no effect without `cluster: kafka`; add that line, or remove this section")]
    [InlineData(
        Region + "cluster: kafka\nkafka: {bootstrap: ['kafka-1:9092']}\nroles: [broker, gateway]\ncontrol-nodes: {eu-west: a}",
        "region.yaml:4: roles broker is for regions with brokers of their own, but `cluster` is kafka; remove the role, or the line `cluster`")]
    [InlineData(
        Region + "cluster: kafka\nkafka: {bootstrap: ['kafka-1:9093'], security: sasl, user: federation}",
        "region.yaml:3: kafka.password is missing; write the credential with which this process signs in at the brokers")]
    [InlineData(
        Region + "cluster: kafka\nkafka: {bootstrap: ['kafka-1:9093'], authority: {folder}/authority.pem}",
        "region.yaml:3: kafka.authority has no effect without `security: tls`; add that, or remove the line")]
    [InlineData(Region + "cluster: {authority: {folder}/authority.pem}", "region.yaml:2: cluster.authority has no effect without `security: tls`; add that, or remove the line")]
    [InlineData(
        Region + "cluster: {security: tls}",
        "region.yaml:2: cluster.security is for brokers that run elsewhere, but this process runs the region's broker; remove the line, or the role broker")]
    [InlineData(
        Region + "roles: [gateway]\ncontrol-nodes: {eu-west: a}\ncluster: {bootstrap: ['broker:19092'], security: mtls}",
        "region.yaml:4: cluster.security is mtls, which needs a certificate; name the machine's files under `tls`")]
    [InlineData(Region + "cluster: {bootstrap: []}", "region.yaml:2: cluster.bootstrap is empty; name at least one broker")]
    [InlineData(Region + "data: {folder}/operators", "region.yaml:2: data needs a folder, but {folder}/operators is a file; write the path of a folder")]

    // Control nodes
    [InlineData(
        Region + "roles: [broker]",
        "region.yaml:1: control-nodes is missing: without the role control, name the control nodes, as `control-nodes: {eu-west: eu-west.example:18082}`")]
    [InlineData(Region + "control-nodes: {eu-west: 'a:port'}", "region.yaml:2: control-nodes.eu-west 'a:port' is not an address; " + AddressForm)]
    [InlineData(
        "region: eu-wst\ncontrol-nodes:\n  eu-west: 127.0.0.1\n  us-east: b\n  ap-south: c",
        "region.yaml:3: control-nodes.eu-west is the address of this region, which is named eu-wst; write the same name in both places")]
    [InlineData(
        Region + "control-nodes:\n  eu-west: a\n  us-east: a\n  ap-south: c",
        "region.yaml:4: control-nodes.us-east has the same address as eu-west; write the address of its own control node")]
    [InlineData(
        Region + "control-nodes: {eu-west: a, us-east: '127.0.0.1:18082'}",
        "region.yaml:2: control-nodes.us-east is the address of this machine, but `region` is eu-west; write us-east there, or correct the address")]
    [InlineData(
        Region + "control-nodes: {eu-west: a, us-east: b, ap-south: c, sa-east: d}",
        "region.yaml:2: control-nodes has 4 regions: they tolerate the loss of 1, as 3 do; remove one, which then follows the others")]

    // Addresses and ports
    [InlineData(Region + "host: eu.example", "region.yaml:2: host is eu.example, but all listeners bind to loopback, so other machines cannot connect; add `bind: \"*\"`")]
    [InlineData(
        Region + "bind: '*'\n" + OpenBroker + Admins + OpenServices,
        "region.yaml:1: host is missing, but `bind` admits other machines; write the name or address that they use")]
    [InlineData(Region + "bind: eu.example", "region.yaml:2: bind 'eu.example' is not a local address; write an IP address of this machine, or * for all")]
    [InlineData(Http + "{bind: '127.0.0.1:99999'}", "region.yaml:4: http.listeners.http.bind '127.0.0.1:99999' is not a local address; " + ListenForm)]
    [InlineData(Region + "metrics: 9100", "region.yaml:2: metrics '9100' is not a local address; " + ListenForm)]
    [InlineData(Region + "metrics: '*:8080'", "region.yaml:2: metrics uses port 8080, which is for HTTP already; write another port")]
    [InlineData(
        "region: third\nroles: [witness]\nmetrics: '*:18082'\ncontrol-nodes: {eu: a, us: b, third: c}",
        "region.yaml:3: metrics uses port 18082, which is for other control nodes already; write another port")]
    [InlineData(Http + "{bind: 8080}", "region.yaml:4: http.listeners.http.bind '8080' is not a local address; " + ListenForm)]
    [InlineData(Http + "{bind: '127.0.0.1:8082'}", "region.yaml:4: http.listeners.http.bind uses port 8082, which control.listeners.api has already; write another port")]
    [InlineData(
        Region + "gateway:\n  listeners:\n    extra: {}",
        "region.yaml:4: gateway.listeners.extra.bind is missing: this listener has no default port; write address:port, as *:9093")]
    [InlineData(Clients + "{advertise: 9092}", "region.yaml:4: gateway.listeners.clients.advertise '9092' is not an address; " + AddressForm)]
    [InlineData(Clients + "{advertise: 'fd00::7:9092'}", "region.yaml:4: gateway.listeners.clients.advertise 'fd00::7:9092' is not an address; " + AddressForm)]
    [InlineData(
        Clients + "{advertise: '0.0.0.0:9092'}",
        "region.yaml:4: gateway.listeners.clients.advertise is 0.0.0.0, to which clients cannot connect; write the name or address at which they reach this machine")]

    // Certificates, operators and secrets
    [InlineData(
        Region + "http: {listeners: {https: {}}}",
        "region.yaml:2: http.listeners.https.security is tls, which needs a certificate; name the files `certificate` and `key` here, or the machine's files under `tls`")]
    [InlineData(
        Region + "http: {listeners: {https: {advertise: us.example, certificate: {folder}/eu/certificate.pem, key: {folder}/eu/key.pem}}}",
        "region.yaml:2: http.listeners.https.advertise is us.example, but {folder}/eu/certificate.pem is not valid for that name, so clients would refuse it; "
        + "add the name with `fed cert --also us.example`")]
    [InlineData(
        Region + "tls: {certificate: {folder}/ip/certificate.pem, key: {folder}/ip/key.pem, authority: {folder}/authority.pem}\nhttp: {listeners: {https: {security: mtls}}}",
        "region.yaml:3: http.listeners.https.client-authority is missing; name the file with the CA certificates that sign the clients' certificates")]
    [InlineData(Clients + "{security: ssl}", "region.yaml:4: gateway.listeners.clients.security 'ssl' is not possible; write open or tls or sasl or sasl-plaintext or mtls")]
    [InlineData(
        Clients + "{security: sasl}",
        "region.yaml:4: gateway.listeners.clients.security is sasl, which needs a certificate; name the files `certificate` and `key` here, or the machine's files under `tls`")]
    [InlineData(
        Clients + "{security: tls}",
        "region.yaml:4: gateway.listeners.clients.security is tls, which needs a certificate; name the files `certificate` and `key` here, or the machine's files under `tls`")]
    [InlineData(
        Region + "registry: {listeners: {registry: {security: mtls}}}\nquota: {listeners: {quota: {security: tls}}}",
        "region.yaml:2: registry.listeners.registry.security is mtls, which needs a certificate; name the machine's files under `tls`\n"
        + "region.yaml:3: quota.listeners.quota.security is tls, which needs a certificate; name the machine's files under `tls`")]
    [InlineData(Region + "control: {listeners: {api: {security: sasl}}}", "region.yaml:2: control.listeners.api.security 'sasl' is not possible; write open or tls or mtls")]
    [InlineData(Region + "link: {listeners: {link: {security: tls}}}", "region.yaml:2: link.listeners.link.security 'tls' is not possible; write open or mtls")]
    [InlineData(
        Clients + "{security: sasl, key: {folder}/eu/key.pem}",
        "region.yaml:4: gateway.listeners.clients.certificate is missing; name both files, `certificate` and `key`, or neither to use those under `tls`")]
    [InlineData(
        Clients + "{certificate: {folder}/eu/certificate.pem}",
        "region.yaml:4: gateway.listeners.clients.certificate is only for listeners with TLS; write `security: sasl`, or remove the line")]
    [InlineData(
        Clients + "{security: sasl, certificate: {folder}/eu/certificate.pem, key: {folder}/eu/key.pem}",
        "region.yaml:4: gateway.listeners.clients.advertise is 127.0.0.1, but {folder}/eu/certificate.pem is not valid for that name, so clients would refuse it; "
        + "add the name with `fed cert --also 127.0.0.1`")]
    [InlineData(
        Certificates + "{certificate: {folder}/eu/certificate.pem, key: {folder}/us/key.pem}\n        - {key: {folder}/us/key.pem}",
        "region.yaml:8: gateway.listeners.clients.certificates[0].key is {folder}/us/key.pem, which does not belong to {folder}/eu/certificate.pem; "
        + "name the two files that were created together\n"
        + "region.yaml:9: gateway.listeners.clients.certificates[1].certificate is missing; name both files, `certificate` and `key`")]
    [InlineData(
        Certificates + "{certificate: {folder}/eu/certificate.pem, key: {folder}/eu/key.pem}\n        - {certificate: {folder}/ip/certificate.pem, key: {folder}/ip/key.pem}",
        "region.yaml:6: gateway.listeners.clients.advertise is 127.0.0.1, but {folder}/eu/certificate.pem is not valid for that name, so clients would refuse it; "
        + "write the certificate for this IP address first, because clients send no server name for it")]
    [InlineData(
        Certificates + "{certificate: {folder}/eu/certificate.pem, key: {folder}/eu/key.pem}\nFED_GATEWAY_LISTENERS_CLIENTS_CERTIFICATES_0_KEY={folder}/none",
        "FED_GATEWAY_LISTENERS_CLIENTS_CERTIFICATES_0_KEY: gateway.listeners.clients.certificates[0].key names {folder}/none, which does not exist")]
    [InlineData(
        Certificates + "{folder}/eu/certificate.pem",
        "region.yaml:7: gateway.listeners.clients.certificates takes a list, as `certificates: [{certificate: a.pem, key: a.key}, {certificate: b.pem, key: b.key}]`")]
    [InlineData(
        Clients + "{security: sasl, key: {folder}/eu/key.pem, certificates: [{certificate: {folder}/eu/certificate.pem, key: {folder}/eu/key.pem}]}",
        "region.yaml:4: gateway.listeners.clients.key has no effect beside `certificates`; move `certificate` and `key` into the first entry of that list")]
    [InlineData(
        Clients + "{certificates: [{certificate: {folder}/eu/certificate.pem, key: {folder}/eu/key.pem}]}",
        "region.yaml:4: gateway.listeners.clients.certificates is only for listeners with TLS; write `security: sasl`, or remove the line")]
    [InlineData(
        Clients + "{}\n    certificates: []", "region.yaml:5: gateway.listeners.certificates is not known here, but in gateway.listeners.clients; check the indentation")]
    [InlineData(
        Clients + "{security: mtls, advertise: eu.example, certificate: {folder}/eu/certificate.pem, key: {folder}/eu/key.pem}",
        "region.yaml:4: gateway.listeners.clients.client-authority is missing; name the file with the CA certificates that sign the clients' certificates")]
    [InlineData(
        Clients + "{client-authority: {folder}/authority.pem}",
        "region.yaml:4: gateway.listeners.clients.client-authority is only for listeners with `security: mtls`; remove the line")]
    [InlineData(
        Clients + "{security: sasl-plaintext}\n  oauth: {issuer: 'https://login.example'}",
        "region.yaml:5: gateway.oauth.keys is missing; name the file with the identity provider's public keys (JWKS)\n"
        + "region.yaml:5: gateway.oauth.audience is missing; write the audience in the tokens for this federation, so that tokens for other services are refused")]
    [InlineData(
        Clients + "{security: sasl-plaintext}\n  oauth: {keys: {folder}/wrong, audience: federation}",
        "region.yaml:5: gateway.oauth.keys names {folder}/wrong, which cannot be used: this is not a JSON Web Key Set: "
        + "'a' is an invalid start of a value. LineNumber: 0 | BytePositionInLine: 0.")]
    [InlineData(
        Clients + "{security: sasl-plaintext}\n  oauth: {keys: 'http://login.example/jwks', audience: federation}",
        "region.yaml:5: gateway.oauth.keys 'http://login.example/jwks' is not an https address; write one, as https://login.example/jwks, or name a file with the keys")]
    [InlineData(
        Region + "gateway: {oauth: {keys: {folder}/jwks.json, audience: federation}}",
        "region.yaml:2: gateway.oauth.keys has no effect: clients can send tokens only to a listener with `security: sasl`, or on loopback with `security: sasl-plaintext`")]
    [InlineData(
        Region + "tls: {certificate: {folder}/eu/certificate.pem, key: {folder}/eu/key.pem}",
        "region.yaml:2: tls.authority is missing; `fed cert` creates the three files certificate, key and authority")]
    [InlineData(
        Region + "tls: {certificate: {folder}/ue/certificate.pem, key: {folder}/eu/key.pem, authority: {folder}/authority.pem}",
        "region.yaml:2: tls.certificate names {folder}/ue/certificate.pem, which does not exist")]
    [InlineData(
        Region + "tls: {certificate: {folder}/eu/certificate.pem, key: {folder}/us/key.pem, authority: {folder}/authority.pem}",
        "region.yaml:2: tls.key is {folder}/us/key.pem, which does not belong to {folder}/eu/certificate.pem; name the two files that were created together")]
    [InlineData(
        Region + "tls: {certificate: {folder}/old/certificate.pem, key: {folder}/old/key.pem, authority: {folder}/authority.pem}",
        "region.yaml:2: tls.certificate is {folder}/old/certificate.pem, which expired on {expired}; renew it")]
    [InlineData(
        Outside + Admins + "tls: {certificate: {folder}/us/certificate.pem, key: {folder}/us/key.pem, authority: {folder}/authority.pem}"
        + "\nFED_QUOTA_LISTENERS_QUOTA_BIND=127.0.0.1" + OpenToClients,
        "region.yaml:6: tls.certificate is {folder}/us/certificate.pem, which is not valid for eu.example, so other machines refuse this one; "
        + "add the name with `fed cert --also eu.example`")]
    [InlineData(
        Outside + OpenServices,
        "region.yaml:1: control can be reached from other machines and has no operators: name a file, as `control: {operators: operators}`, which `fed operator` writes, "
        + "or set FED_CONTROL_ADMIN_TOKEN")]
    [InlineData(
        Region + "control: {operators: {folder}/wrong}",
        "region.yaml:2: control.operators names {folder}/wrong, which cannot be used: {folder}/wrong:1: expected `name viewer|admin hash`, and optionally `tenant,tenant`, as `fed operator` writes it")]
    [InlineData(
        Region + "control:\n  admin-token: abc",
        "region.yaml:3: control.admin-token is a secret, but all users of this machine can read the file; run `chmod o-r` on it, or set FED_CONTROL_ADMIN_TOKEN instead")]
    [InlineData(
        Region + "quota:\n  store: redis.example:6379,password=abc",
        "region.yaml:3: quota.store is a secret, but all users of this machine can read the file; run `chmod o-r` on it, or set FED_QUOTA_STORE instead")]
    [InlineData(Region + "registry: {tenants: {folder}/none}", "region.yaml:2: registry.tenants names {folder}/none, which does not exist")]

    // The broker
    [InlineData(
        Brokers + "'1@127.0.0.1:19092', 'b:19092', '3@c:19092', '4@d:19092']}",
        "region.yaml:2: broker.controllers 'b:19092' is not a controller; write id@host:port, as 1@broker-1.example:19092")]
    [InlineData(
        Brokers + "'1@127.0.0.1:19092', '1@b:19092', '3@c:19092', '4@d:19092']}",
        "region.yaml:2: broker.controllers '1@b:19092' has the id or the address of another one; each controller has its own")]
    [InlineData(
        Brokers + "'1@a:19092', '2@127.0.0.1:19092', '3@c:19092']}",
        "region.yaml:2: broker.controllers says that 1 is at a:19092, but this process has that `id` and is at 127.0.0.1:19092; correct one of them")]
    [InlineData(
        Brokers + "'1@127.0.0.1:19092', '2@b:19092']}", "region.yaml:2: broker.controllers names 2, which tolerate no more failures than 1 would; name an odd number")]
    [InlineData(
        Brokers + "'1@a:19092', '2@b:19092', '3@c:19092'], id: 4}\nroles: [controller]\ncontrol-nodes: {eu-west: a}",
        "region.yaml:2: broker.controllers does not name 4, the `id` of this process, which has the role controller without broker; add it as 4@127.0.0.1:19092")]
    [InlineData(Region + "broker: {id: first}", "region.yaml:2: broker.id 'first' is not a number from 0 to 2147483646")]
    [InlineData(Region + "broker: {listeners: {internal: {security: sasl}}}", "region.yaml:2: broker.listeners.internal.security 'sasl' is not possible; write open or mtls")]
    [InlineData(
        Region + "host: eu.example\nbind: '*'\n" + Admins + "broker:\n  listeners:\n    internal: {}\n    protected: {bind: '*:19093', security: open}\n    local: {bind: '127.0.0.1:19094'}"
        + OpenServices,
        "region.yaml:7: broker.listeners.internal.security is missing, so everybody who can connect to port 19092 could read and write the records of all tenants; "
        + "write mtls, or open if your network protects the port. "
        + "If only this process uses the broker, write `bind: \"127.0.0.1:19092\"` and `advertise: \"127.0.0.1:19092\"` instead")]
    [InlineData(
        Region + "broker: {listeners: {internal: {security: mtls}}}",
        "region.yaml:2: broker.listeners.internal.security is mtls, which needs a certificate; name the machine's files under `tls`")]
    [InlineData(
        Region + "tls: {certificate: {folder}/ip/certificate.pem, key: {folder}/ip/key.pem, authority: {folder}/authority.pem}\n"
        + "broker: {listeners: {internal: {security: mtls, advertise: eu.example}}}",
        "region.yaml:3: broker.listeners.internal.advertise is eu.example, but {folder}/ip/certificate.pem is not valid for that name, so clients would refuse it; "
        + "add the name with `fed cert --also eu.example`")]
    [InlineData(Property + "num.partition: 3", "region.yaml:4: broker.properties.num.partition is not a broker property; did you mean num.partitions?")]
    [InlineData(
        Property + "log.dirs: /data",
        "region.yaml:4: broker.properties.log.dirs follows from other settings; remove it, and write `data`, `broker.id`, `broker.rack` and `broker.listeners` instead")]
    [InlineData(
        Property + "log.segment.bytes: 1Gb",
        "region.yaml:4: broker.properties.log.segment.bytes '1Gb' could mean bits; write the number of bytes with a capital B, as 10MB (8 bits are 1 byte)")]
    [InlineData(Property + "log.segment.bytes: 1000", "region.yaml:4: broker.properties.log.segment.bytes '1000' is not possible: Value must be at least 1048576")]
    [InlineData(Property + "log.retention.ms: 7M", "region.yaml:4: broker.properties.log.retention.ms '7M' could mean minutes or months; write m for minutes, or a number of days, as 30d")]
    [InlineData(Property + "auto.create.topics.enable: yes", "region.yaml:4: broker.properties.auto.create.topics.enable 'yes' is not possible; write true or false")]
    [InlineData(
        Property + "default.replication.factor: 3",
        "region.yaml:4: broker.properties.default.replication.factor is 3, but a cluster of one broker refuses such topics; write 1, or name the cluster's `broker.controllers`")]
    public void Mistakes_are_reported_with_line_and_fix(string text, string expected)
    {
        var lines = files.Complete(text).Split('\n').ToLookup(static line => line.StartsWith("FED_", StringComparison.Ordinal));
        var variables = lines[true].Select(static line => line.Split('=')).ToDictionary(static pair => pair[0], static pair => pair[1]);
        var (_, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", string.Join('\n', lines[false]), variables, isPublic: true));
        Assert.Equal(files.Complete(expected), string.Join('\n', mistakes));
    }

    /// <summary>With the last file, a region starts although its certificate has expired. The check rejects it too.</summary>
    [Theory]
    [InlineData("", true, 0)]
    [InlineData("gatway: {}", false, 2)]
    [InlineData("tls: {certificate: {folder}/old/certificate.pem, key: {folder}/old/key.pem, authority: {folder}/authority.pem}", true, 2)]
    public async Task The_exit_code_of_the_check_says_if_there_are_mistakes(string settings, bool canStart, int code)
    {
        var file = Path.Combine(files.Folder, "checked.yaml");
        await File.WriteAllTextAsync(file, Region + files.Complete(settings));
        Assert.Equal(canStart, RegionFile.Read(file, new Dictionary<string, string>()).Options is not null);
        Assert.Equal(code, await RunCommand.Build().Parse(["--check", "--config", file]).InvokeAsync());
    }

    [Fact]
    public void Files_with_which_no_client_can_connect_are_mistakes()
    {
        using var issuer = new TestAuthority();
        var root = issuer.Issue("root", null, isCa: true);
        var (middle, old) = (issuer.Issue("middle", root, isCa: true), issuer.Issue("old", root, isCa: true, isExpired: true));
        var (server, roots) = (issuer.Issue("localhost", middle), issuer.Write(root).Certificate);
        var (whole, alone) = (issuer.Write(server, middle), issuer.Write(server));
        string Mistakes(string settings)
        {
            var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", settings, new Dictionary<string, string>()));
            Assert.NotNull(options);
            return string.Join('\n', mistakes);
        }

        string OfListener(Protocol.Transport.TlsCertificateFiles own, string authority, string clients) => Mistakes(
            $"{Clients}{{security: mtls, advertise: localhost, certificate: {own.Certificate}, key: {own.Key}, authority: {authority}, client-authority: {clients}}}");
        Assert.Empty(OfListener(whole, roots, issuer.Write(old, middle).Certificate));
        Assert.Empty(OfListener(alone, issuer.Write(middle).Certificate, roots));
        Assert.Contains("has no valid chain", OfListener(alone, roots, roots), StringComparison.Ordinal);
        Assert.Contains("has no valid chain", OfListener(issuer.Write(issuer.Issue("localhost", old), old), roots, roots), StringComparison.Ordinal);
        Assert.Contains("so all clients are refused", OfListener(whole, roots, issuer.Write(old).Certificate), StringComparison.Ordinal);
        Assert.Contains("has no valid chain", Mistakes($"{Region}tls: {{certificate: {alone.Certificate}, key: {alone.Key}, authority: {roots}}}"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_listener_that_needs_no_credential_is_named_as_such()
    {
        var (options, _) = RegionFile.Read(ConfigFile.Parse("region.yaml", Clients + "{}\n    tenants: {bind: '127.0.0.1:9093', security: sasl-plaintext}", new Dictionary<string, string>()));
        Assert.Equal(["Kafka clients without a credential (tenant demo)", "tenants' Kafka clients"], options!.Regions[0].Listeners.Take(2).Select(static listener => listener.Use));
    }

    [Fact]
    public void All_listeners_can_use_the_certificate_of_the_machine()
    {
        var text = files.Complete(
            Region + "tls: {certificate: {folder}/ip/certificate.pem, key: {folder}/ip/key.pem, authority: {folder}/authority.pem}\n"
            + "gateway: {listeners: {clients: {security: tls}}}\nregistry: {listeners: {registry: {security: tls}}}\nquota: {listeners: {quota: {security: mtls}}}\n"
            + "control: {listeners: {api: {security: mtls}, peers: {security: mtls}}}\nlink: {listeners: {link: {security: mtls}}}");
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", text, new Dictionary<string, string>()));
        Assert.Empty(mistakes);
        var region = options!.Regions[0];
        Assert.Equal(
            ("https://127.0.0.1:8081/", "https://127.0.0.1:8082/", "https://127.0.0.1:18082/registry", "127.0.0.1:9092"),
            (region.Addresses.Registry?.AbsoluteUri, region.Addresses.Control?.AbsoluteUri, region.Addresses.Schemas?.AbsoluteUri, region.Addresses.Kafka));
        Assert.Equal((null, files.Complete("{folder}/authority.pem")), (region.Registry?.Listener.Certificate?.ClientAuthority, region.Quotas?.Listener.Certificate?.ClientAuthority));
    }

    [Fact]
    public void A_region_starts_although_other_users_can_read_its_secret()
    {
        if (OperatingSystem.IsWindows())
        {
            return;
        }

        var file = Path.Combine(files.Folder, "region.yaml");
        File.WriteAllText(file, Region + "control: {admin-token: abc}");
        foreach (var mode in new[] { UnixFileMode.None, UnixFileMode.OtherRead })
        {
            File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite | mode);
            var (options, mistakes) = RegionFile.Read(file, new Dictionary<string, string>());
            Assert.NotNull(options);
            Assert.Equal(mode == UnixFileMode.None ? 0 : 1, mistakes.Count);
        }
    }

    /// <summary>The files that the configurations name.</summary>
    public sealed class NamedFiles : IDisposable
    {
        private readonly DateTimeOffset _expired;

        public NamedFiles()
        {
            using var authority = DevelopmentAuthority.OpenOrCreate(Folder);
            authority.Issue(Path.Combine(Folder, "eu"), "eu.example", TimeSpan.FromDays(1));
            authority.Issue(Path.Combine(Folder, "us"), "us.example", TimeSpan.FromDays(1));
            authority.Issue(Path.Combine(Folder, "ip"), "127.0.0.1", TimeSpan.FromDays(1));
            _expired = authority.Issue(Path.Combine(Folder, "old"), "eu.example", TimeSpan.FromHours(-1));
            File.WriteAllText(Path.Combine(Folder, "operators"), $"adam admin {Operators.HashOf("a")}\n");
            File.WriteAllText(Path.Combine(Folder, "wrong"), "adam root abc\n");
            File.WriteAllText(
                Path.Combine(Folder, "jwks.json"),
                """{"keys": [{"kty": "EC", "crv": "P-256", "x": "f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU", "y": "x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0"}]}""");
        }

        public string Folder { get; } = Directory.CreateTempSubdirectory("region-files-").FullName;

        public void Dispose() => Directory.Delete(Folder, recursive: true);

        /// <summary>Puts the folder and the day on which the old certificate expired into a text.</summary>
        public string Complete(string text) =>
            text.Replace("{folder}", Folder, StringComparison.Ordinal).Replace("{expired}", $"{_expired.UtcDateTime:yyyy-MM-dd}", StringComparison.Ordinal);
    }
}
