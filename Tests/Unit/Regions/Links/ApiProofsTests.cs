using System.Net;
using Broker.Node;
using Broker.Node.Listening;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Links;

/// <summary>A client of the broker's port must not extend a lease, release writes that wait for a mirror, or replace committed offsets.</summary>
public sealed class ApiProofsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("api-proofs-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Each_request_needs_the_proof_for_its_api()
    {
        await using var broker = await BrokerNode.StartAsync(new BrokerOptions
        {
            DataDirectory = _directory,
            Listeners = [new Listener("PLAINTEXT", new IPEndPoint(IPAddress.Loopback, 0), "127.0.0.1", 0)],
            FederationSecret = static () => Door.Secret,
            Properties = new Dictionary<string, string> { ["offsets.topic.num.partitions"] = "1" },
        });
        await using var client = await FrameClient.ConnectAsync("127.0.0.1", broker.EndPoints[0].Port, "test");
        Assert.Equal(3, await RefusalsAsync(static _ => []));
        Assert.Equal(3, await RefusalsAsync(static api => LinkProof.Of(new byte[32], api)));
        Assert.Equal(2, await RefusalsAsync(static _ => LinkProof.Of(Door.Secret, ApiKey.NoteCopies)));
        Assert.Equal(0, await RefusalsAsync(static api => LinkProof.Of(Door.Secret, api)));

        async Task<int> RefusalsAsync(Func<ApiKey, byte[]> proof)
        {
            var clock = await Door.CallAsync<GrantLeaseResponse>(client, 0, new GrantLeaseRequest());
            Assert.NotEqual(Guid.Empty, clock.Incarnation);
            var granted = await Door.CallAsync<GrantLeaseResponse>(client, 0, new GrantLeaseRequest { Incarnation = clock.Incarnation, Proof = proof(ApiKey.GrantLease) });
            var noted = await Door.CallAsync<NoteCopiesResponse>(client, 0, new NoteCopiesRequest { Region = "us", Proof = proof(ApiKey.NoteCopies) });
            var imported = await Door.CallAsync<ImportOffsetsResponse>(client, 0, new ImportOffsetsRequest { Groups = [new() { GroupId = "g" }], Proof = proof(ApiKey.ImportOffsets) });
            short[] errors = [granted.ErrorCode, noted.ErrorCode, imported.Groups[0].ErrorCode];
            return errors.Count(static error => error == (short)ErrorCode.ClusterAuthorizationFailed);
        }
    }
}
