using System.Text;
using Protocol.Wire.Records;

namespace Tests.Unit.Records;

public sealed class KeyPartitionerTests
{
    [Theory]
    [InlineData("21", -973932308)]
    [InlineData("foobar", -790332482)]
    [InlineData("a-little-bit-long-string", -985981536)]
    [InlineData("abc", 479470107)]
    public void Keys_have_the_hashes_of_the_Java_client(string key, int hash) => Assert.Equal(hash, KeyPartitioner.Murmur2(Encoding.UTF8.GetBytes(key)));
}
