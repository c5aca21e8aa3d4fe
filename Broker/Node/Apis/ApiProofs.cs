using Protocol.Transport;
using Protocol.Wire;

namespace Broker.Node.Apis;

/// <summary>Checks that a private request which is not about one topic comes from a machine of the federation (<see cref="LinkProof"/>).</summary>
internal sealed class ApiProofs(BrokerOptions options)
{
    public bool Accepts(ApiKey api, ReadOnlyMemory<byte> proof) =>
        options.FederationSecret is not { } secret || LinkProof.IsValid(secret().Span, api, proof.Span);
}
