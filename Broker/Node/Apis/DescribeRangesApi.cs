using Broker.Node.Bundles;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>DescribeRanges (private key 20020): where the records of transactions are. See <see cref="DescribeRangesRequest"/>.</summary>
internal sealed class DescribeRangesApi(CommitParts parts) : Api<DescribeRangesRequest, DescribeRangesResponse>
{
    protected override async ValueTask<DescribeRangesResponse?> HandleAsync(RequestContext context, DescribeRangesRequest request) =>
        await parts.DescribeAsync(request).ConfigureAwait(false);
}
