using Protocol.Transport.Sockets;
using Protocol.Transport.Sockets.Linux;

namespace Tests.Unit.Transport;

/// <summary>Which file descriptors are kept from new clients.</summary>
public class DescriptorTableTests
{
    [Theory]
    [InlineData(1000, 900, 950)]
    [InlineData(20_000, 18_000, 19_000)]
    [InlineData(1_000_000, 998_000, 999_000)]
    [InlineData(int.MaxValue, int.MaxValue - 2000, int.MaxValue - 1000)]
    public void The_highest_descriptors_are_reserved(int limit, int firstLittle, int firstReserved)
    {
        int[] descriptors = [0, firstLittle - 1, firstLittle, firstReserved - 1, firstReserved, limit - 1];

        Assert.Equal(
            [DescriptorRoom.Enough, DescriptorRoom.Enough, DescriptorRoom.Little, DescriptorRoom.Little, DescriptorRoom.OnlyReserve, DescriptorRoom.OnlyReserve],
            descriptors.Select(descriptor => DescriptorTable.RoomAbove(descriptor, limit)));
    }
}
