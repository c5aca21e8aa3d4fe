using System.Formats.Asn1;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Federation.Gateway.SignIn;

/// <summary>Writes a certificate's subject as Java does (RFC 2253), because that text is the principal in Apache Kafka's ACLs.</summary>
internal static class CertificateSubject
{
    private static readonly Dictionary<string, string> Keywords = new(StringComparer.Ordinal)
    {
        ["2.5.4.3"] = "CN", ["2.5.4.6"] = "C", ["2.5.4.7"] = "L", ["2.5.4.8"] = "ST", ["2.5.4.9"] = "STREET", ["2.5.4.10"] = "O",
        ["2.5.4.11"] = "OU", ["0.9.2342.19200300.100.1.25"] = "DC", ["0.9.2342.19200300.100.1.1"] = "UID",
    };

    public static string TextOf(X500DistinguishedName subject) =>
        string.Join(',', subject.EnumerateRelativeDistinguishedNames().Select(static part => string.Join('+', AttributesOf(part))));

    private static IEnumerable<string> AttributesOf(X500RelativeDistinguishedName part)
    {
        var attributes = new AsnReader(part.RawData, AsnEncodingRules.DER).ReadSetOf(skipSortOrderValidation: true);
        while (attributes.HasData)
        {
            var attribute = attributes.ReadSequence();
            var type = attribute.ReadObjectIdentifier();
            yield return Keywords.TryGetValue(type, out var keyword) && EncodingOf(attribute.PeekTag()) is { } encoding
                ? $"{keyword}={Escape(encoding.GetString(attribute.PeekContentBytes().Span))}"
                : $"{keyword ?? type}=#{Convert.ToHexStringLower(attribute.PeekEncodedValue().Span)}";
        }
    }

    /// <summary>AsnReader would refuse characters that authorities do use, such as '_' in a PrintableString.</summary>
    private static Encoding? EncodingOf(Asn1Tag tag) => (UniversalTagNumber)tag.TagValue switch
    {
        UniversalTagNumber.UTF8String or UniversalTagNumber.PrintableString or UniversalTagNumber.IA5String => Encoding.UTF8,
        UniversalTagNumber.T61String => Encoding.Latin1,
        UniversalTagNumber.BMPString => Encoding.BigEndianUnicode,
        _ => null,
    };

    private static string Escape(string value)
    {
        var (start, end) = (value.Length - value.TrimStart(' ', '\r').Length, value.TrimEnd(' ', '\r').Length);
        return string.Concat(value.Select((c, at) => c switch
        {
            '\0' => @"\00",
            ',' or '=' or '+' or '<' or '>' or '#' or ';' or '"' or '\\' => $@"\{c}",
            _ => at < start || at >= end ? $@"\{c}" : $"{c}",
        }));
    }
}
