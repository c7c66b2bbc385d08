# Of a kind that no controller knows by heart, and in no hurry to go.
apiVersion: shop.test/v1
kind: Voucher
metadata: { name: gift, namespace: shop, finalizers: [shop.test/redeem] }
